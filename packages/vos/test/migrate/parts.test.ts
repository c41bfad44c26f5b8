import { DtxHandle, vosShardCopy, vosShardExport, vosShardImport, type VosContainer, type VosLoan } from '../../src/index.js';
import { HASHED, MIB, TestObject, TestPool, array, bytes, single, unitOid } from '../fixture.js';

const OID = unitOid(1);
const [DKEY, AKEY] = [bytes('dkey'), bytes('akey')];

describe('parts of an object', () => {
  let test: TestPool;
  let source: TestObject;
  let copy: VosContainer;

  beforeEach(async () => {
    test = await TestPool.create({ scmBytes: 64 * MIB, nvmeBytes: 256 * MIB });
    source = new TestObject(await test.newContainer(), OID);
    copy = await test.newContainer();
  });

  afterEach(() => test.destroy());

  async function copyAll(hi: bigint, bytesMax = MIB): Promise<number> {
    let anchor: Uint8Array | undefined;
    let parts = 0;
    do {
      const request = { oid: OID, flavours: HASHED, epr: { lo: 0n, hi }, bytesMax };
      const part = await vosShardExport(source.container, anchor ? { ...request, anchor } : request);
      await vosShardImport(copy, OID, part);
      anchor = part.next;
      parts++;
    } while (anchor);
    return parts;
  }

  it('carry values of all sizes, with their checksums', async () => {
    // what is larger than 8 MiB is stored in pieces
    const values = [0, 1, 5000, 3 * MIB, 20 * MIB].map((length) => Buffer.alloc(length, `${length}`));
    const sums = { type: 2, chunkBytes: 32 * MIB, length: 4, bytes: bytes('sums') };
    for (const [i, value] of values.entries()) {
      const iods = [single(bytes(`s${i}`), value.length), ...(value.length > 0 ? [array(bytes(`a${i}`), 1, [7, value.length])] : [])];
      const checksums = iods.map(({ size }) => (size > 0 ? sums : undefined));
      const where = { oid: OID, flavours: HASHED, epoch: 1n, flags: 0, dkey: DKEY };
      await source.container.update({ ...where, iods, values: iods.map(() => value), checksums });
    }
    await copyAll(1n);
    for (const [i, value] of values.entries()) {
      const iods = [single(bytes(`s${i}`), 0), array(bytes(`a${i}`), 1, [0, 1n << 40n])];
      const found = await copy.fetch({ oid: OID, flavours: HASHED, epoch: 9n, flags: 0, dkey: DKEY, iods });
      for (const { pieces } of value.length > 0 ? found : []) {
        expect(pieces.map(({ data }) => data.length)).toEqual([value.length]);
        expect(Buffer.compare(pieces[0]?.data as Uint8Array, value)).toBe(0);
        expect(Buffer.from(pieces[0]?.stored?.checksums.bytes ?? []).toString()).toBe('sums');
      }
    }
  });

  it('are as small as they are asked to be, and one suffices for few values', async () => {
    for (let i = 0; i < 20; i++) await source.updateSingle(BigInt(i + 1), DKEY, AKEY, `value ${i}`);
    expect(await copyAll(20n)).toBe(1);
    expect(await copyAll(20n, 1)).toBeGreaterThanOrEqual(20);
    expect(await new TestObject(copy, OID).fetchSingle(7n, DKEY, AKEY)).toBe('value 6');
  });

  it('are refused when a value does not match its checksums (DER_CSUM), and copied as they are when that is wanted', async () => {
    const where = { oid: OID, flavours: HASHED, epoch: 1n, flags: 0, dkey: DKEY };
    const checksums = [{ type: 2, chunkBytes: 32 * MIB, length: 4, bytes: bytes('sums') }];
    await source.container.update({ ...where, iods: [single(AKEY, 5)], values: [bytes('value')], checksums });
    const request = { oid: OID, flavours: HASHED, epr: { lo: 0n, hi: 1n } };
    await expect(vosShardExport(source.container, { ...request, verifies: true })).rejects.toMatchObject({ der: 'CSUM' });
    expect(await vosShardExport(source.container, request)).toMatchObject({ records: 1, bytes: 5 });
  });

  it('have their larger values in buffers on loan when that is wanted', async () => {
    const value = Buffer.alloc(5000, 'v');
    await source.updateSingle(1n, DKEY, AKEY, value);
    await test.reopen();
    const container = test.pool.containerOpen(source.container.uuid);
    const loans: VosLoan[] = [];
    const { data } = await vosShardExport(container, { oid: OID, flavours: HASHED, epr: { lo: 0n, hi: 1n }, loans });
    expect(data).toEqual([new Uint8Array(value)]);
    expect(loans).toHaveLength(1);
    for (const loan of loans) loan.release();
  });

  it('come to an object that clients have begun here meanwhile, and never keep them waiting', async () => {
    await source.updateSingle(1n, DKEY, AKEY, 'old');
    const here = new TestObject(copy, OID);
    for (let i = 0; i < 100; i++) await here.updateSingle(10n, DKEY, bytes(`k${i}`), 'new');
    const copying = vosShardCopy(copy, {
      oid: OID,
      flavours: HASHED,
      epoch: 9n,
      settled: 5n,
      read: (request) => vosShardExport(source.container, request),
      retry: (error) => Promise.reject(error as Error),
    });
    for (let i = 0; i < 100; i++) await here.updateSingle(11n, DKEY, bytes(`k${i}`), 'newer');
    await copying;
    expect([await here.fetchSingle(9n, DKEY, AKEY), await here.fetchSingle(20n, DKEY, bytes('k99'))]).toEqual(['old', 'newer']);
  });

  it('wait for transactions of their epochs, and for no others', async () => {
    await source.updateSingle(1n, DKEY, AKEY, 'old');
    const id = { uuid: test.uuid, hlc: 5n };
    const handle = new DtxHandle({ id, epoch: 5n, modificationCount: 1 });
    const where = { oid: OID, flavours: HASHED, epoch: 5n, flags: 0, dkey: DKEY };
    await source.container.update({ ...where, iods: [single(AKEY, 3)], values: [bytes('new')] }, handle);
    await expect(copyAll(5n)).rejects.toMatchObject({ name: 'DaosError', der: 'INPROGRESS' });
    await copyAll(4n);
    expect(await new TestObject(copy, OID).fetchSingle(9n, DKEY, AKEY)).toBe('old');
    await source.container.dtxCommit([id]);
    await copyAll(5n);
    expect(await new TestObject(copy, OID).fetchSingle(9n, DKEY, AKEY)).toBe('new');
  });

  it('are aggregated although newer epochs were before', async () => {
    for (let epoch = 1n; epoch <= 4n; epoch++) await source.updateSingle(epoch, DKEY, AKEY, `value ${epoch}`);
    await new TestObject(copy, unitOid(2)).updateSingle(8n, DKEY, AKEY, 'other');
    await copy.aggregate({ lo: 0n, hi: 10n });
    await copyAll(4n);
    expect(test.pool.containersChanged().map(({ uuid }) => uuid)).toContain(copy.uuid);
    await copy.aggregate({ lo: 0n, hi: 10n });
    const object = new TestObject(copy, OID);
    expect([await object.fetchSingle(3n, DKEY, AKEY), await object.fetchSingle(10n, DKEY, AKEY)]).toEqual(['', 'value 4']);
  });
});
