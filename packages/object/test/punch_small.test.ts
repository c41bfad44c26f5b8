import { DaosError, type DerName } from '@daos/common';

import { dcObjPunch, dcObjPunchSmall, dcTxRun } from '../src/dc/index.js';
import { TxOpKind } from '../src/rpc.js';
import { ScriptedCont, type Answer, type Asked } from './fake/scripted_cont.js';

const key = (text: string) => Buffer.from(text);
const error = (der: DerName) => new DaosError(der, 'injected');

describe('the punch of an object that is likely to be small', () => {
  const punchedShards = ({ input }: Asked): number[] =>
    input.ops.flatMap(({ kind, places }) => (kind === TxOpKind.PUNCH_OBJECT ? places.filter((_, i) => i % 2 === 1) : []));
  const blank = ({ name }: Asked): Answer => (name === 'OBJ_QUERY_KEY' ? { found: true, maxEpoch: 0n } : undefined);

  it('has only the group of its dkey take part, and those that were written or cannot tell', async () => {
    const answers = new Map<number, Answer>();
    const system = new ScriptedCont((asked) => (asked.name === 'OBJ_QUERY_KEY' && answers.get(asked.head.shard)) || blank(asked));
    const obj = system.open('SX');
    const likely = obj.groupOf(key('first'));
    const [written, damaged] = [(likely + 1) % 6, (likely + 4) % 6];
    answers.set(written, { found: true, maxEpoch: 7n }).set(damaged, error('DATA_LOSS'));
    await dcTxRun(system.cont, (tx) => dcObjPunchSmall(obj, key('first'), { tx }));
    expect(system.of('OBJ_QUERY_KEY')).toHaveLength(5);
    const commit = system.of('OBJ_CPD')[0] as Asked;
    expect(punchedShards(commit)).toEqual([likely, written, damaged].sort());
    expect(commit.input.participants).toHaveLength(3 * 3);
  });

  it('asks no target that takes part anyway, and punches there', async () => {
    const system = new ScriptedCont(blank);
    const [obj, other] = [system.open('SX'), system.open('SX')];
    await dcTxRun(system.cont, async (tx) => {
      await dcObjPunch(other, { tx });
      await dcObjPunchSmall(obj, key('first'), { tx });
    });
    expect(system.asked.map(({ name }) => name)).toEqual(['OBJ_CPD']);
    expect(punchedShards(system.asked[0] as Asked)).toHaveLength(12);
  });

  it('commits nothing when a group does not answer within the time of the transaction', async () => {
    const system = new ScriptedCont(() => error('TIMEDOUT'));
    const punch = dcTxRun(system.cont, (tx) => dcObjPunchSmall(system.open('SX'), key('first'), { tx }), { timeoutMs: 50 });
    await expect(punch).rejects.toMatchObject({ der: 'TIMEDOUT' });
    expect(system.of('OBJ_CPD')).toEqual([]);
  });
});
