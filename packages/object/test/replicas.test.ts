import {
  Cond,
  DaosError,
  IodType,
  ObjectType,
  QueryFlag,
  objectIdEncode,
  uuidGenerate,
  type DerName,
  type Epoch,
  type ObjectId,
} from '@daos/common';
import { until } from '@daos/gurt/testing';

import {
  OBJ_REPLICATED_PUNCH_DKEYS,
  OBJ_REPLICATED_UPDATE,
  OBJ_DKEY_ENUMERATE,
  OBJ_FETCH,
  OBJ_QUERY_KEY,
  ObjFlag,
  type ObjHead,
  type ObjIod,
  type ObjUpdateIn,
} from '../src/rpc.js';
import { VosTargets, type OnCall } from './fake/vos_targets.js';

const REPLICAS = [0, 1, 2];
const CLIENT = uuidGenerate();
const NO_DATA = new Uint8Array(0);
/** Commits of more updates than one message names. */
const MANY = 520;

const iodOf = (size: number): ObjIod => ({
  akey: Buffer.from('akey'),
  type: IodType.SINGLE,
  size,
  recxs: [],
  flags: 0,
  akeyChecksum: undefined,
  checksums: undefined,
});

/** Target 0 leads; each replica is read by itself. */
describe('a modification of an object with three replicas', () => {
  let system: VosTargets;
  let oid: ObjectId;
  let nextNo = 1n;

  beforeAll(async () => {
    system = await VosTargets.create(REPLICAS.length);
  });
  beforeEach(async () => {
    system.onCall = () => undefined;
    system.onReply = () => undefined;
    oid = objectIdEncode({ hi: 0n, lo: nextNo++ }, ObjectType.MULTI_HASHED, 1, 1);
    await put('a', 'old');
    await put('b', 'old');
  });
  afterAll(() => system.remove());

  const clock = (): Epoch => BigInt(Date.now() - Date.UTC(2021, 0, 1)) * 16_000_000n + nextNo++;
  const head = (parts: Partial<ObjHead> = {}): ObjHead => ({
    ...system.place,
    mapVersion: 1,
    flags: 0,
    dtiClient: CLIENT,
    dtiHlc: clock(),
    oid,
    shard: 0,
    layoutVersion: 2,
    epoch: 0n,
    apiFlags: 0,
    enqueueId: 0,
    ...parts,
  });
  const participants = REPLICAS.flatMap((no) => [0, no, no]);
  const values = (key: string, size: number): Omit<ObjUpdateIn, 'head'> => ({
    dkey: Buffer.from(key),
    dkeyChecksum: undefined,
    checksumType: 0,
    checksumChunk: 0,
    iods: [iodOf(size)],
  });

  const put = (key: string, value: string, parts: Partial<ObjHead> = {}): Promise<unknown> =>
    system.call(0, OBJ_REPLICATED_UPDATE.lead, { head: head(parts), ...values(key, value.length), participants }, Buffer.from(value));
  const punch = (key: string, parts: Partial<ObjHead> = {}): Promise<unknown> =>
    system.call(0, OBJ_REPLICATED_PUNCH_DKEYS.lead, { head: head(parts), dkey: Buffer.from(key), participants }, NO_DATA);
  const derOf = (call: Promise<unknown>): Promise<DaosError['der'] | undefined> =>
    call.then(
      () => undefined,
      (error: DaosError) => error.der,
    );

  async function readOnce(no: number, key: string): Promise<string> {
    const { data = [] } = await system.call(no, OBJ_FETCH, { head: head({ shard: no, dtiHlc: 0n }), ...values(key, 0) }, NO_DATA);
    return Buffer.concat(data).toString();
  }
  /** What a replica shows as soon as it knows. */
  async function read(no: number, key: string): Promise<string> {
    for (;;) {
      try {
        return await readOnce(no, key);
      } catch (error) {
        if ((error as DaosError).der !== 'INPROGRESS') throw error;
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    }
  }
  async function allDecided(): Promise<void> {
    await until(() => !REPLICAS.some((no) => system.at(no).container.query().dtxActive > 0));
  }
  const everywhere = (key: string): Promise<string[]> => Promise.all(REPLICAS.map((no) => read(no, key)));
  /** Calls of this name to a replica fail; the result counts them. */
  function failing(name: string, replica: number, der: DerName): { count: number } {
    const failed = { count: 0 };
    const onCall: OnCall = (called, to) => {
      if (called !== name || to !== replica) return;
      failed.count++;
      throw new DaosError(der, 'as the test wants');
    };
    system.onCall = onCall;
    return failed;
  }

  it('is seen at its leader at once, and nowhere else something older than what is there', async () => {
    await put('a', 'new');
    expect(await readOnce(0, 'a')).toBe('new');
    for (const no of [1, 2]) {
      const seen = await readOnce(no, 'a').catch((error: unknown) => (error as DaosError).der);
      expect(['new', 'INPROGRESS']).toContain(seen);
    }
    expect(await everywhere('a')).toEqual(['new', 'new', 'new']);
  });

  it('on top of one that the others do not know to count yet is the newest everywhere', async () => {
    await put('a', 'first');
    await put('a', 'second');
    expect(await everywhere('a')).toEqual(['second', 'second', 'second']);
    await punch('a');
    expect(await everywhere('a')).toEqual(['', '', '']);
    await put('a', 'third');
    expect(await everywhere('a')).toEqual(['third', 'third', 'third']);
  });

  it(`is committed everywhere, also when ${MANY} come one after the other`, async () => {
    await Promise.all(Array.from({ length: MANY }, (_, i) => put(`key ${i}`, `value ${i}`)));
    for (const i of [0, 1, MANY / 2, MANY - 1]) expect(await everywhere(`key ${i}`)).toEqual(REPLICAS.map(() => `value ${i}`));
    await allDecided();
  });

  it.each(['update', 'punch'] as const)('leaves the old value everywhere when one replica fails: %s', async (what) => {
    const failed = failing(what === 'update' ? OBJ_REPLICATED_UPDATE.tgt.name : OBJ_REPLICATED_PUNCH_DKEYS.tgt.name, 2, 'IO');
    expect(await derOf(what === 'update' ? put('a', 'new') : punch('a'))).toBe('IO');
    expect([failed.count, await everywhere('a')]).toEqual([1, ['old', 'old', 'old']]);
  });

  it('that was taken back leaves no key behind', async () => {
    failing(OBJ_REPLICATED_UPDATE.tgt.name, 1, 'IO');
    expect(await derOf(put('z', 'new'))).toBe('IO');
    await allDecided();
    for (const no of REPLICAS) {
      const input = { head: head({ shard: no, dtiHlc: 0n }), epochLo: 0n, limit: 10, anchor: undefined };
      const { data = [] } = await system.call(no, OBJ_DKEY_ENUMERATE, input, NO_DATA);
      expect([...Buffer.concat(data).toString()].sort().join('')).toBe('ab');
    }
  });

  it('leaves the old value everywhere when it fails at its leader', async () => {
    const { container } = system.at(0);
    const { update } = container;
    container.update = () => Promise.reject(new DaosError('IO', 'as the test wants'));
    try {
      expect(await derOf(put('a', 'new'))).toBe('IO');
    } finally {
      container.update = update;
    }
    expect(await everywhere('a')).toEqual(['old', 'old', 'old']);
  });

  it('that was taken back is found by no query', async () => {
    oid = objectIdEncode({ hi: 0n, lo: nextNo++ }, ObjectType.DKEY_UINT64, 1, 1);
    await put('aaaaaaaa', 'first');
    await put('aaaaaaab', 'second');
    failing(OBJ_REPLICATED_UPDATE.tgt.name, 1, 'IO');
    expect(await derOf(put('aaaaaaac', 'third'))).toBe('IO');
    await allDecided();
    for (const no of REPLICAS) {
      const input = {
        head: head({ shard: no, dtiHlc: 0n, apiFlags: QueryFlag.MAX | QueryFlag.DKEY }),
        dkey: undefined,
        akey: undefined,
      };
      const { output } = await system.call(no, OBJ_QUERY_KEY, input, NO_DATA);
      expect(Buffer.from(output.dkey ?? []).toString()).toBe('aaaaaaab');
      expect(output.maxEpoch).toBeGreaterThan(0n);
    }
  });

  it('counts when all stop before its commit is told, and start again', async () => {
    failing('DTX_COMMIT', 1, 'UNREACH');
    await put('a', 'new');
    await punch('b');
    await system.restart();
    system.onCall = () => undefined;
    expect([await everywhere('a'), await everywhere('b')]).toEqual([
      ['new', 'new', 'new'],
      ['', '', ''],
    ]);
    await allDecided();
  });

  it('is made once when the reply of a replica is lost, and the client sends it again', async () => {
    let lost = 0;
    system.onReply = (name, to) => {
      if (name === OBJ_REPLICATED_UPDATE.tgt.name && to === 2 && lost++ === 0) throw new DaosError('TIMEDOUT', 'as the test wants');
    };
    const dtiHlc = clock();
    // whether the client hears of it depends on what its leader finds out
    const first = await derOf(put('a', 'new', { dtiHlc }));
    expect([undefined, 'TIMEDOUT', 'INPROGRESS']).toContain(first);
    await put('a', 'new', { dtiHlc, flags: ObjFlag.RESEND });
    await put('a', 'newer');
    await put('a', 'new', { dtiHlc, flags: ObjFlag.RESEND });
    expect([lost, await everywhere('a')]).toEqual([expect.any(Number), ['newer', 'newer', 'newer']]);
    expect(lost).toBeGreaterThan(0);
  });

  it('counts when its commit is lost: the replica asks its leader', async () => {
    const failed = failing('DTX_COMMIT', 1, 'UNREACH');
    await put('a', 'new');
    expect(await everywhere('a')).toEqual(['new', 'new', 'new']);
    expect(failed.count).toBeGreaterThan(0);
  });

  it('that failed does not come back when the order to take it back is lost', async () => {
    system.onCall = (name, to) => {
      if ((name === OBJ_REPLICATED_UPDATE.tgt.name && to === 1) || (name === 'DTX_ABORT' && to === 2))
        throw new DaosError('IO', 'as the test wants');
    };
    expect(await derOf(put('a', 'new'))).toBeDefined();
    system.onCall = () => undefined;
    expect(await everywhere('a')).toEqual(['old', 'old', 'old']);
  });

  it('that is sent again when it was forgotten is refused, and not made twice', async () => {
    const dtiHlc = clock();
    await punch('a', { dtiHlc, apiFlags: Cond.PUNCH });
    await put('a', 'newer');
    await allDecided();
    for (const no of REPLICAS) while (await system.at(no).container.dtxAggregate());
    expect(await derOf(punch('a', { dtiHlc, apiFlags: Cond.PUNCH, flags: ObjFlag.RESEND }))).toBe('EP_OLD');
    expect(await everywhere('a')).toEqual(['newer', 'newer', 'newer']);
  });
});
