import { seededRandom } from '@daos/gurt';
import { byTier, forSeeds, seedsOf } from '@daos/gurt/testing';

import { activeDecode } from '../../src/dtx/active_blob.js';
import { DTX_WIDE } from '../../src/dtx/handle.js';
import {
  DtxFlag,
  DtxHandle,
  VosDoubts,
  vosDtxActive,
  vosHistoryPart,
  vosHistoryRows,
  vosShardExport,
  vosShardImport,
  type VosContainer,
} from '../../src/index.js';
import { Rig } from '../aggregate/rig.js';
import { HASHED, TestObject, TestPool, bytes, single, unitOid } from '../fixture.js';
import { VOS_VARIABLES } from '../seed_variables.js';
import { Copies } from './copies.js';

const OID = unitOid(1);
const [DKEY, AKEY] = [bytes('dkey'), bytes('akey')];
const ID = { uuid: '11111111-1111-1111-1111-111111111111', hlc: 5n };
const MEMBERSHIP = { flags: DTX_WIDE, targetCount: 2, groupCount: 1, bytes: Uint8Array.of(1, 2) };
const ALL = { flavours: HASHED, epr: { lo: 0n, hi: 1000n }, isInDoubt: () => true };

describe('a transaction in doubt', () => {
  let test: TestPool;
  let source: VosContainer;
  let copy: VosContainer;
  beforeEach(async () => {
    test = await TestPool.create();
    [source, copy] = [await test.newContainer(), await test.newContainer()];
    await prepare(source);
  });
  afterEach(() => test.destroy());

  function prepare(container: VosContainer, { oid = OID, epoch = 5n, id = ID } = {}): Promise<void> {
    const update = { oid, flavours: HASHED, epoch, flags: 0, dkey: DKEY, iods: [single(AKEY, 3)], values: [bytes('new')] };
    return container.update(update, new DtxHandle({ id, epoch, version: 3, membership: MEMBERSHIP, isLeader: false }));
  }
  const migrate = async (): Promise<unknown> => vosShardImport(copy, OID, await vosShardExport(source, { ...ALL, oid: OID }));
  const read = (): Promise<unknown> => new TestObject(copy, OID).fetchSingle(9n, DKEY, AKEY);

  it('is copied undecided, with its participants and its lock', async () => {
    await migrate();
    expect([...vosDtxActive(copy)]).toMatchObject([{ id: ID, epoch: 5n, version: 3, membership: MEMBERSHIP }]);
    expect(copy.dtxCheck(ID)).toMatchObject({ state: 'prepared', isCopy: true });
    await expect(read()).rejects.toThrow('DER_INPROGRESS');
    await expect(prepare(copy, { epoch: 7n, id: { ...ID, hlc: 7n } })).rejects.toThrow('conflicts with active transaction');
    await copy.dtxCommit([ID]);
    expect(await read()).toBe('new');
  });

  it.each([false, true])('joins the part that the destination has itself (committed: %s)', async (isCommitted) => {
    await prepare(copy, { oid: unitOid(2) });
    if (isCommitted) await copy.dtxCommit([ID]);
    await migrate();
    expect(copy.dtxCheck(ID).isCopy).toBeUndefined();
    expect(await copy.dtxCommit([ID])).toBe(isCommitted ? 0 : 1);
    expect(await read()).toBe('new');
  });

  it('is copied to a shard that has not read its committed transactions since it was opened', async () => {
    const other = { ...ID, hlc: 2n };
    await prepare(copy, { oid: unitOid(2), epoch: 2n, id: other });
    await copy.dtxCommit([other]);
    await test.reopen();
    [source, copy] = [test.pool.containerOpen(source.uuid), test.pool.containerOpen(copy.uuid)];
    await migrate();
    expect(copy.dtxCheck(ID)).toMatchObject({ state: 'prepared', isCopy: true });
  });

  it('waits while the destination has another try', async () => {
    await prepare(copy, { oid: unitOid(2), epoch: 6n });
    await expect(migrate()).rejects.toThrow('another try');
  });

  it('stays undecided in a computed shard, and its abort hides no later write', async () => {
    const part = await vosShardExport(source, { ...ALL, oid: OID });
    const doubts = new VosDoubts();
    doubts.note(part);
    const object = { kind: 'object', marks: [{ epoch: 1n, updateMinor: 1, punchMinor: 0 }] } as const;
    const later = { kind: 'value', version: { epoch: 8n, minor: 1, size: 5, data: bytes('later') } } as const;
    await vosShardImport(copy, OID, doubts.mark(vosHistoryPart(HASHED, [object, ...vosHistoryRows(part).slice(1), later])));
    await copy.dtxAbort(ID, 5n);
    expect(await new TestObject(copy, OID).fetchSingle(6n, DKEY, AKEY)).toBeFalsy();
    expect(await read()).toBe('later');
  });

  it('is recognized as a copy in a stored row of version 0.3.0', () => {
    const row =
      '14130a2b010180001111111111111111111111111111111100000000000000050000000000000005' +
      '000000000000000000000000000000010000000000000000000000000000000000000002000000030000010000000002' +
      '0000000100000002010200000000';
    expect(activeDecode(Buffer.from(row, 'hex'))).toMatchObject({ id: ID, flags: DtxFlag.COPY, isPrepared: true, isWide: true });
  });

  it('leaves equal replicas whatever it has written and however it ends, also if it is copied twice', async () => {
    let decided = 0;
    await forSeeds(seedsOf('migrate/doubts', byTier({ quick: 6, long: 30 }), VOS_VARIABLES), async (seed) => {
      const random = seededRandom(seed);
      const copies = new Copies(await Rig.in(test), await Rig.in(test), random);
      const [from, to] = [copies.old.container, copies.young.container];
      await copies.steps(random.below(20));
      while ([...vosDtxActive(from)].length === 0) await copies.modify();
      for (const oid of [OID, unitOid(2), OID]) {
        if (random.below(2) === 0) await to.discard(ALL.epr, oid);
        let anchor: Uint8Array | undefined;
        do {
          const part = await vosShardExport(from, { ...ALL, oid, bytesMax: 200, ...(anchor && { anchor }) });
          await vosShardImport(to, oid, part);
          anchor = part.next;
        } while (anchor);
      }
      for (const { id, epoch } of [...vosDtxActive(to)]) {
        const commits = random.below(2) === 0;
        for (const container of [from, to]) await (commits ? container.dtxCommit([id]) : container.dtxAbort(id, epoch));
        decided++;
      }
      await copies.compare();
    });
    expect(decided).toBeGreaterThan(0);
  });
});
