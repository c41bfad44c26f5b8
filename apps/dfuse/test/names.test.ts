import { CACHING_DEFAULT } from '../src/fs/caching.js';
import { NameRequests } from '../src/fs/names.js';
import { Opcode } from '../src/protocol/opcodes.js';
import { ReplyWriter, absentReply } from '../src/protocol/reply.js';
import { Request } from '../src/protocol/request.js';

const HEADER_BYTES = 40;
const CREATE_FIELDS_BYTES = 16;

/** A folder in which every name is taken when it is created, and gone when it is looked up. */
function restlessFolder(lacks: boolean) {
  const asked = { creates: 0, lookups: 0 };
  const folder = { object: { lacks: () => lacks }, createFile: () => Promise.resolve(void asked.creates++) };
  const nodes = { folder: () => folder, get: () => ({ inode: { mode: 0 } }), lookup: () => Promise.resolve(void asked.lookups++) };
  const handlers = new Map(new NameRequests({ nodes, caching: CACHING_DEFAULT, source: {} } as never).handlers());
  const send = (opcode: number, fieldsBytes: number) => {
    const length = HEADER_BYTES + fieldsBytes + 'name\0'.length;
    const { bytes } = new ReplyWriter(length).u32(length).u32(opcode);
    bytes.write('name', HEADER_BYTES + fieldsBytes);
    return handlers.get(opcode)?.(new Request(bytes));
  };
  return { asked, send };
}

describe('a name', () => {
  it.each([
    [true, 0],
    [false, 1],
  ])('that the roster of its folder lacks (%s) is absent after %d trips', async (lacks, lookups) => {
    const { asked, send } = restlessFolder(lacks);
    expect(await send(Opcode.LOOKUP, 0)).toEqual(absentReply(CACHING_DEFAULT.absentMs));
    expect(asked.lookups).toBe(lookups);
  });

  it('that others make and remove all the time is given up after 8 tries to create it', async () => {
    const { asked, send } = restlessFolder(false);
    await expect(send(Opcode.CREATE, CREATE_FIELDS_BYTES)).rejects.toMatchObject({ code: 'ESTALE' });
    expect(asked).toEqual({ creates: 8, lookups: 8 });
  });
});
