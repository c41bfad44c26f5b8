import { DaosError, MapOp, UUID_NIL, objectClassByName, objectIdEncode, poolMapBuild, poolMapUpdate, uuidGenerate } from '@daos/common';
import { until } from '@daos/gurt/testing';
import { DamageState } from '@daos/pool/internal';

import { GROUPS_MAX, SCRUB_RECORD_NEW, type ScrubRecord } from '../../src/ds/scrub/leader/record.js';
import { ScrubLeader, type ScrubLeaderHost } from '../../src/ds/scrub/leader/scrub_leader.js';
import type { GroupDamage, ScrubOrder } from '../../src/scrub_rpc.js';

const CONTAINER = uuidGenerate();
const { redundancy } = objectClassByName('RP_2G1')!;

function damage(number: number, state: number): GroupDamage {
  const unit = { oid: objectIdEncode({ hi: 0n, lo: BigInt(number) }, 0, redundancy, 1), shard: 0, layoutVersion: 2 };
  return { container: CONTAINER, unit, state, snapshot: 0n, corruptCount: 1, witness: Buffer.of(1) };
}

class Host implements ScrubLeaderHost {
  readonly name = 'pool test';
  map = poolMapBuild({ ranks: [0, 1], targetsPerRank: 1 });
  stored: ScrubRecord = SCRUB_RECORD_NEW;
  /** The orders that each rank has been given. */
  readonly orders = [new Set<bigint>(), new Set<bigint>()];
  isSilent = (_rank: number) => false;
  recheck = async (known: GroupDamage): Promise<GroupDamage | undefined> => known;
  private clock = 0n;

  lossesEnded = async () => undefined;
  now = () => ++this.clock;
  store = async (record: ScrubRecord) => void (this.stored = record);

  async poll(rank: number, _targets: readonly number[], order: ScrubOrder | undefined) {
    if (this.isSilent(rank)) throw new DaosError('UNREACH', 'no reply');
    if (order) this.orders[rank]!.add(order.id);
    return [{ target: 0, device: UUID_NIL, isDone: true, objects: 5, totalObjects: 5, bytes: 100, repaired: 0, unverified: 0 }];
  }
}

describe("the leader of a pool's scrubs", () => {
  let host: Host;
  let leader: ScrubLeader;
  beforeEach(() => {
    host = new Host();
    leader = new ScrubLeader(host, host.stored);
  });
  afterEach(() => leader.end());

  it('waits for a silent target, and its successor completes the same order', async () => {
    host.isSilent = (rank) => rank === 1;
    await leader.order('request');
    await until(() => leader.run?.objects === 5);
    await leader.end();
    expect(host.stored.order).toBeDefined();
    host.isSilent = () => false;
    leader = new ScrubLeader(host, host.stored);
    await until(() => leader.run?.state === 'done');
    expect([leader.run?.objects, host.orders[0]!.size, host.orders[1]]).toEqual([10, 1, host.orders[0]]);
  });

  it('repeats an order that a target has left unfinished', async () => {
    host.isSilent = (rank) => rank === 1;
    await leader.order('request');
    await until(() => leader.run?.objects === 5);
    host.map = poolMapUpdate(host.map, MapOp.EXCLUDE, [1]).map;
    await until(() => leader.run?.state === 'done');
    expect(host.orders.map(({ size }) => size)).toEqual([2, 0]);
  });

  it('keeps the worst entries of too many, and searches for the others when these have ended', async () => {
    for (let i = 0; i < GROUPS_MAX; i++) await leader.reportDamage(damage(i, DamageState.DAMAGED), false);
    await leader.reportDamage(damage(GROUPS_MAX, DamageState.LOST), false);
    expect([host.stored.groups.length, host.stored.groups[0]?.state, host.stored.omitted?.state]).toEqual([
      GROUPS_MAX,
      DamageState.LOST,
      DamageState.DAMAGED,
    ]);
    host.recheck = async () => undefined;
    await leader.refresh();
    await until(() => leader.run?.state === 'done');
    expect(host.stored).toMatchObject({ groups: [], omitted: undefined, last: { reason: 'overflow' } });
  });

  it('keeps an entry that is reported again while an older verification finds nothing', async () => {
    await leader.reportDamage(damage(1, DamageState.LOST), false);
    host.recheck = async () => void (await leader.reportDamage(damage(1, DamageState.DAMAGED), false));
    await leader.refresh();
    expect(host.stored.groups).toEqual([damage(1, DamageState.LOST)]);
  });
});
