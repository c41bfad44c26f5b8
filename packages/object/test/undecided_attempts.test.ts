import { targetTag, type Endpoint } from '@daos/cart';
import { DaosError, IodType, MapOp, poolMapUpdate, type PoolMap } from '@daos/common';

import { DcTx, dcObjPunchDkey, dcObjUpdate, type DcObject } from '../src/dc/index.js';
import { Outcome } from '../src/rpc.js';
import { ScriptedCont, type Answer, type Asked } from './fake/scripted_cont.js';

const DKEY = Buffer.from('d');
const put = (obj: DcObject, tx?: DcTx) =>
  dcObjUpdate(obj, DKEY, [{ akey: DKEY, type: IodType.SINGLE, size: 1, recxs: [] }], [Buffer.from('v')], { tx });
const MODIFICATIONS: Record<string, (obj: DcObject) => Promise<void>> = {
  'an update': (obj) => put(obj),
  'a punch': (obj) => dcObjPunchDkey(obj, DKEY),
  'a transaction': async (obj) => {
    const tx = new DcTx(obj.cont);
    await put(obj, tx);
    await tx.commit();
  },
};

function writersOf({ input: { participants } }: Asked): Endpoint[] {
  return [0, 3].map((at) => ({ rank: participants[at] as number, tag: targetTag(participants[at + 1] as number) }));
}

function after(map: PoolMap, targets: readonly Endpoint[], ...ops: MapOp[]): PoolMap {
  const ids = targets.map(({ rank, tag }) => map.targetOf(rank, tag - targetTag(0))?.id as number);
  return ops.reduce((before, op) => poolMapUpdate(before, op, ids).map, map);
}

const drained = (map: PoolMap, targets: readonly Endpoint[]) => after(map, targets, MapOp.DRAIN, MapOp.FINISH_REBUILD);
const reintegrated = (map: PoolMap, targets: readonly Endpoint[]) =>
  after(map, targets, MapOp.EXCLUDE, MapOp.FINISH_REBUILD, MapOp.REINT, MapOp.FINISH_REBUILD);

/** The first attempt times out, and the pool map changes meanwhile. */
function lostReply(change: (map: PoolMap, writers: Endpoint[]) => PoolMap, outcome: (count: number, map: PoolMap) => Answer) {
  const system: ScriptedCont = new ScriptedCont(
    (asked, count) => {
      if (asked.name === 'OBJ_OUTCOME') return outcome(count, system.map);
      if (system.asked.length > 1) return undefined;
      system.map = change(system.map, writersOf(asked));
      return new DaosError('TIMEDOUT', 'injected');
    },
    { ranks: 5 },
  );
  const counts = () => ({ attempts: system.asked.length - system.of('OBJ_OUTCOME').length, queries: system.of('OBJ_OUTCOME').length });
  return { obj: system.open('RP_2G1'), counts };
}

describe.each(Object.entries(MODIFICATIONS))('%s whose reply is lost', (_, modify) => {
  const absent = { outcome: Outcome.ABSENT, epoch: 0n, openedAt: 1n };

  it('is resent without a query to a leader that took part', async () => {
    const { obj, counts } = lostReply(
      (map, writers) => after(map, writers.slice(0, 1), MapOp.EXCLUDE),
      () => undefined,
    );
    await modify(obj);
    expect(counts()).toEqual({ attempts: 2, queries: 0 });
  });

  it('is not resent when a target that has left the pool has applied it', async () => {
    const { obj, counts } = lostReply(drained, (count) => (count === 1 ? new DaosError('UNREACH') : { outcome: Outcome.APPLIED }));
    await modify(obj);
    expect(counts()).toEqual({ attempts: 1, queries: 2 });
  });

  it('is resent when none of its former targets has it', async () => {
    const { obj, counts } = lostReply(drained, () => absent);
    await modify(obj);
    expect(counts()).toEqual({ attempts: 2, queries: 2 });
  });

  it.each([
    ['is resent when the other target had returned before it began', 0, 2],
    ['waits for a silent target when the other was still being reintegrated', 1, 4],
  ])('%s', async (_, versionsBehind, queries) => {
    let returnedAt = 0;
    const { obj, counts } = lostReply(
      (map, [first, other]) => {
        const back = reintegrated(map, [other!]);
        returnedAt = back.targetOf(other!.rank, other!.tag - targetTag(0))!.inOutVersion;
        return after(back, [first!], MapOp.EXCLUDE);
      },
      (count, map) =>
        count === 1 ? new DaosError('UNREACH') : { ...absent, epoch: BigInt(returnedAt - versionsBehind), mapVersion: map.version },
    );
    await modify(obj);
    expect(counts()).toEqual({ attempts: 2, queries });
  });

  it.each<[string, Answer, Answer]>([
    ['is unreachable', absent, new DaosError('UNREACH')],
    ['does not reply, and the other has forgotten it', { outcome: Outcome.FORGOTTEN }, new DaosError('TIMEDOUT')],
    ['has not decided it', absent, { outcome: Outcome.UNDECIDED }],
  ])('is queried again while a former target %s', async (_, other, answer) => {
    const { obj, counts } = lostReply(drained, (count) => (count % 2 === 1 ? other : count < 6 ? answer : { outcome: Outcome.APPLIED }));
    await modify(obj);
    expect(counts()).toEqual({ attempts: 1, queries: 6 });
  });

  it.each<[string, typeof drained, Answer]>([
    ['has deleted its shard', drained, new DaosError('NONEXIST')],
    ['has forgotten it', drained, { outcome: Outcome.FORGOTTEN, openedAt: 1n }],
    ['has returned with a new device', reintegrated, { ...absent, openedAt: 1n << 63n }],
  ])('has an unknown outcome when one former target lacks it and the other %s', async (_, change, answer) => {
    const { obj, counts } = lostReply(change, (count) => (count === 1 ? absent : answer));
    await expect(modify(obj)).rejects.toThrow(/DER_EP_OLD.*can no longer be determined/);
    expect(counts()).toEqual({ attempts: 1, queries: 2 });
  });
});

describe('a commit whose former targets are silent until its deadline', () => {
  it.each([
    ['is not resent if they have applied it', { outcome: Outcome.APPLIED }, 1],
    ['is resent if they lack it', { outcome: Outcome.ABSENT, openedAt: 1n }, 2],
  ])('times out, and when it is called again %s', async (_, outcome, attempts) => {
    let answer: Answer = new DaosError('UNREACH');
    const { obj, counts } = lostReply(drained, () => answer);
    const tx = new DcTx(obj.cont);
    await put(obj, tx);
    await expect(tx.commit({ timeoutMs: 200 })).rejects.toThrow(/DER_TIMEDOUT.*may have been committed/);
    const { queries } = counts();
    answer = outcome;
    await tx.commit();
    expect(counts()).toEqual({ attempts, queries: queries + 2 });
  });
});
