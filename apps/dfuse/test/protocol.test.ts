import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { DfsStat } from '@daos/dfs';

import { cachingOf, CACHING_DEFAULT } from '../src/fs/caching.js';
import { DirectoryRequests } from '../src/fs/directories.js';
import { Listing, REMEMBERED_MIN } from '../src/fs/listing.js';
import { Opcode } from '../src/protocol/opcodes.js';
import { deviceOf } from '../src/protocol/read_ahead.js';
import { entryReply, listedBytes, listedEntry, listedName } from '../src/protocol/reply.js';
import { Request } from '../src/protocol/request.js';
import { requestPages, takesAnyTransfer } from '../src/protocol/request_pages.js';

const STAT = new DfsStat(0o100644, 5000n, 1 << 20, 7, 8, 1_500_000_001_000_000_002n, 3_000_000_000n);

function requestOf(body: Buffer): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(40), body]);
  bytes.writeUInt32LE(bytes.length, 0);
  bytes.writeUInt32LE(1, 4);
  bytes.writeBigUInt64LE(99n, 8);
  return bytes;
}

describe('a time before 1970', () => {
  it('is told in seconds that are rounded down, and nanoseconds above them', () => {
    const stat = new DfsStat(0o100644, 0n, 0, 0, 0, -1_750_000_000n, 0n);
    const reply = entryReply({ node: 2n, ino: 2n, stat }, { nameMs: 0, attributesMs: 0 });
    expect([reply.readBigInt64LE(40 + 32), reply.readUInt32LE(40 + 52)]).toEqual([-2n, 250_000_000]);
  });
});

describe('requests of the kernel', () => {
  it('are read field by field, names up to their zero', () => {
    const request = new Request(requestOf(Buffer.from('\x05\0\0\0one\0two\0xyz')));
    expect([request.opcode, request.id, request.u32(), request.name().toString(), request.name().toString()]).toEqual([
      1,
      99n,
      5,
      'one',
      'two',
    ]);
    expect(request.data(3).toString()).toBe('xyz');
  });

  it('that are cut short are refused, wherever they end', () => {
    const whole = requestOf(Buffer.from('name\0'));
    for (let length = 0; length < whole.length; length++) expect(() => new Request(whole.subarray(0, length))).toThrow(RangeError);
    const open = new Request(requestOf(Buffer.from('name')));
    expect(() => open.name()).toThrow('unterminated name');
    expect(() => open.data(5)).toThrow('truncated data');
  });
});

describe('replies to the kernel', () => {
  it('have attributes where the kernel looks for them', () => {
    const bytes = entryReply({ node: 3n, ino: 4n, stat: STAT }, { nameMs: 1500, attributesMs: 250 });
    expect(bytes).toHaveLength(128);
    expect([bytes.readBigUInt64LE(0), bytes.readBigUInt64LE(16), bytes.readUInt32LE(32), bytes.readUInt32LE(36)]).toEqual([
      3n,
      1n,
      500_000_000,
      250_000_000,
    ]);
    const attr = bytes.subarray(40);
    expect([attr.readBigUInt64LE(0), attr.readBigUInt64LE(8), attr.readBigUInt64LE(32), attr.readUInt32LE(52)]).toEqual([
      4n,
      5000n,
      1_500_000_001n,
      2,
    ]);
    expect([attr.readUInt32LE(60), attr.readUInt32LE(64), attr.readUInt32LE(68), attr.readUInt32LE(72)]).toEqual([0o100644, 1, 7, 8]);
  });

  it('pad names in listings to eight bytes, as long as announced', () => {
    for (const name of ['a', 'ab'.repeat(4), 'x'.repeat(255)]) {
      const listed = { ino: 1n, offset: 2n, mode: 0o100644, name: Buffer.from(name) };
      expect(listedName(listed)).toHaveLength(listedBytes(listed.name, false));
      expect(listedEntry(listed, undefined, { nameMs: 0, attributesMs: 0 })).toHaveLength(listedBytes(listed.name, true));
      expect(listedName(listed).readUInt32LE(20)).toBe(8);
    }
  });
});

/** Names in pages of four, with numbers from 100 on. */
async function* pagesOf(names: readonly string[], check: (name: string) => void = () => undefined) {
  for (let at = 0; at < names.length; at += 4) {
    const page = names.slice(at, at + 4);
    page.forEach((name) => check(name));
    yield page.map((name, i) => ({ name: Buffer.from(name), ino: BigInt(100 + at + i), mode: 0o120777 }));
  }
}

describe('a listing', () => {
  it('goes on at any offset, also before the last one', async () => {
    const names = Array.from({ length: 20 }, (_, i) => `n${i}`);
    const listing = new Listing(() => pagesOf(names));
    const read = async (from: bigint, count: number): Promise<string[]> =>
      (await listing.peek(from, count)).map(({ name }) => name.toString());
    const first = await listing.peek(0n, 5);
    expect(first.map(({ name }) => name.toString())).toEqual(names.slice(0, 5));
    expect(await read(first[1]?.offset ?? 0n, 2)).toEqual(['n2', 'n3']);
    expect(await read(first[4]?.offset ?? 0n, 100)).toEqual(names.slice(5));
    expect(await read(0n, 1)).toEqual(['n0']);
    expect(await read(1000n, 1)).toEqual([]);
  });

  /** A listing of names that the test changes. */
  function changing(count: number) {
    const state = { names: Array.from({ length: count }, (_, i) => `n${i}`), failsAt: '' };
    const check = (name: string): void => {
      if (name === state.failsAt) throw new Error('no answer');
    };
    const listing = new Listing(() => pagesOf([...state.names], check));
    return {
      state,
      read: async (from: number, most: number) => (await listing.peek(BigInt(from), most)).map(({ name }) => name.toString()),
    };
  }

  it('has the same names at offsets that were read, whatever is removed since, until it is read from the start', async () => {
    const { state, read } = changing(20);
    await read(0, 10);
    await read(13, 100);
    state.names.splice(0, 5);
    expect(await read(8, 2)).toEqual(['n5', 'n6']);
    expect(await read(0, 2)).toEqual(['n5', 'n6']);
    state.names.shift();
    expect(await read(0, 2)).toEqual(['n6', 'n7']);
  });

  it('remembers no more than the last names of a large folder', async () => {
    const { state, read } = changing(4 * REMEMBERED_MIN);
    const end = 3 + 4 * REMEMBERED_MIN;
    expect(await read(end - 1, 5)).toEqual([state.names.at(-1)]);
    state.names.shift();
    expect(await read(end - 1 - REMEMBERED_MIN, 1)).toEqual([`n${3 * REMEMBERED_MIN - 1}`]);
    expect(await read(3, 1)).toEqual(['n1']);
  });

  it('gives each name once to a call that comes while an interrupted one goes on', async () => {
    const { state, read } = changing(20);
    const [, again] = await Promise.all([read(0, 100), read(0, 100)]);
    expect(again).toEqual(state.names);
  });

  it('does not take a failure for its end', async () => {
    const { state, read } = changing(20);
    await read(0, 5);
    state.failsAt = 'n9';
    await expect(read(8, 100)).rejects.toThrow('no answer');
    state.failsAt = '';
    expect(await read(8, 100)).toEqual(state.names.slice(5));
  });
});

describe('a folder of many short names', () => {
  const names = Array.from({ length: 5000 }, (_, i) => `n${i}`);
  const isGone = (name: Buffer): boolean => /^n30\d\d$/.test(name.toString());
  const requests = new DirectoryRequests({
    list: () => pagesOf(names),
    lookup: (_, wanted) => Promise.resolve(wanted.map((name) => (isGone(name) ? 'gone' : undefined))),
  });
  const ask = async (opcode: number, ...fields: bigint[]): Promise<Buffer> => {
    const body = Buffer.alloc(40);
    fields.forEach((field, i) => body.writeBigUInt64LE(field, 8 * i));
    return (await new Map(requests.handlers()).get(opcode)?.(new Request(requestOf(body)))) as Buffer;
  };

  it('returns the number and type of each', async () => {
    const handle = (await ask(Opcode.OPENDIR)).readBigUInt64LE(0);
    const answer = await ask(Opcode.READDIR, handle, 4503n, 64n);
    expect([0, 32].map((at) => [answer.readBigUInt64LE(at), answer.readUInt32LE(at + 20)])).toEqual([
      [4600n, 10],
      [4601n, 10],
    ]);
  });

  it('leaves out those that are gone, and does not end where all of a reply are', async () => {
    const handle = (await ask(Opcode.OPENDIR)).readBigUInt64LE(0);
    expect((await ask(Opcode.READDIRPLUS, handle, 3003n, 400n)).toString('latin1', 152, 157)).toBe('n3100');
  });
});

describe('the device of a mount', () => {
  const mounts = [
    '50 32 0:44 / /mnt/a\\040b rw - fuse.daos x rw',
    '51 32 0:45 / /mnt/c rw - ext4 x rw',
    '52 32 0:46 / /mnt/c rw - fuse.daos x rw',
  ];

  it('is the last one at its folder, whose name may hold blanks', () => {
    expect(['/mnt/a b', '/mnt/c', '/mnt'].map((folder) => deviceOf(folder, mounts.join('\n')))).toEqual(['0:44', '0:46', undefined]);
  });
});

describe('how long the kernel may remember', () => {
  const of = (attributes: Record<string, string>, warnings: string[] = []) =>
    cachingOf(new Map(Object.entries(attributes)), (text) => warnings.push(text));

  it('is a second, unless the container says something: then what it leaves out is off', () => {
    expect(of({ other: '1' })).toEqual(CACHING_DEFAULT);
    expect(of({ 'dfuse-attr-time': ' 2M ', 'dfuse-dentry-time': '3' })).toEqual({
      attributesMs: 120_000,
      nameMs: 3000,
      directoryNameMs: 3000,
      absentMs: 0,
      keepsData: false,
      trustsNames: true,
    });
    expect(of({ 'dfuse-data-cache': 'On' }).keepsData).toBe(true);
  });

  it('is nothing where the text is no time, with a warning that names it', () => {
    const warnings: string[] = [];
    expect(of({ 'dfuse-attr-time': 'soon' }, warnings).attributesMs).toBe(0);
    expect(warnings).toEqual([expect.stringContaining('dfuse-attr-time is "soon"')]);
  });
});

describe('the pages that a request may have', () => {
  let folder: string;
  beforeAll(() => void (folder = mkdtempSync(join(tmpdir(), 'request-pages-'))));
  afterAll(() => rmSync(folder, { recursive: true }));

  it('are one more than a transfer has where the limit of the machine allows it, which stays as it is', () => {
    const limit = join(folder, 'limit');
    const seen = ['256\n', '257\n', '1024\n'].map((text) => {
      writeFileSync(limit, text);
      const pages = requestPages(limit);
      return [pages, takesAnyTransfer(pages), readFileSync(limit, 'utf8')];
    });
    expect(seen).toEqual([
      [256, false, '256\n'],
      [257, true, '257\n'],
      [257, true, '1024\n'],
    ]);
  });

  it('are those of an aligned transfer where the kernel has no such limit', () => {
    const pages = requestPages(join(folder, 'none/limit'));
    expect(pages).toBe(256);
    expect(takesAnyTransfer(pages)).toBe(false);
  });
});
