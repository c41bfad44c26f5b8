import { readFileSync } from 'node:fs';

import { GroupState } from '../../src/rpc/verify.js';
import { EcSystem } from '../ec/ec_system.js';
import { LocalGroup } from '../verify/local_group.js';
import { subsetsOf } from './explorer.js';
import { Group, describe as textOf } from './group.js';
import { CELL_RECORDS, Op, type State } from './operations.js';

/** The exported shards of groups that f63dc609 has damaged; the replicated ones with the minor epochs of 0.6.0. `state` is what was written. */
const SAMPLES = JSON.parse(readFileSync(new URL('../../../test/histories/earlier_states.json', import.meta.url), 'utf8')) as {
  className: string;
  fault: string;
  outcome: 'right' | 'repaired' | 'reported';
  state: State;
  shards: string[];
}[];

describe.each(SAMPLES)('$className with $fault', ({ className, outcome, state, shards }) => {
  let system: EcSystem;
  let group: Group;
  beforeEach(async () => {
    system = await EcSystem.start(shards.length);
    group = new Group(system, className);
    await group.load(
      shards.map((rows) => Buffer.from(rows, 'base64')),
      state,
    );
  });
  afterEach(() => system.stop());

  async function now(): Promise<bigint> {
    await system.settled();
    return system.targets.clockOf(0).get();
  }

  const verify = () => new LocalGroup(system, group.object).verify();

  /** The different results of reads from all sufficient subsets. */
  async function reads(): Promise<string[]> {
    const epoch = await now();
    const subsets = subsetsOf(shards.length, group.object.objectClass.dataCells || 1);
    return [...new Set(await Promise.all(subsets.map((cells) => group.read(cells, epoch))))];
  }

  it(outcome === 'right' ? 'reads right' : `fails the check, and is ${outcome}`, async () => {
    if (outcome === 'right') {
      expect(await reads()).toEqual([textOf(state)]);
      expect(await group.repair(await now(), 0n)).toMatchObject({ isLost: false });
      expect(await reads()).toEqual([textOf(state)]);
      group.leave([0]);
      await group.wipe();
      group.beginRebuild();
      await group.finishRebuild(await now(), []);
    } else {
      expect((await verify()).finding?.state).toBe(GroupState.INCONSISTENT);
      const epoch = await now();
      expect(await group.repair(epoch, epoch)).toMatchObject({ isAmbiguous: outcome === 'reported', isLost: false });
      // with --force
      if (outcome === 'reported') await group.repair(epoch, 0n);
    }
    expect(await reads()).toEqual([textOf(state)]);
    expect((await verify()).finding).toBeUndefined();
  });

  it('loses no further write without a repair', async () => {
    for (const operation of [Op.put, Op.across, Op.stripe]) await group.commit([operation]);
    const epoch = await now();
    for (const rank of system.targets.ranks) await system.encodeAll(rank, CELL_RECORDS, epoch);
    await system.settled();
    for (const rank of system.targets.ranks) await system.aggregate(rank, epoch);
    expect(await reads()).toEqual([textOf(group.states.at(-1)!)]);
  });
});
