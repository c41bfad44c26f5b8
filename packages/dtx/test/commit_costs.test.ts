import { Hlc } from '@daos/common';
import { ManualClock } from '@daos/gurt/testing';
import type { DtxHandle } from '@daos/vos';

import { Dtx, type DtxHost, type DtxOrder, type DtxParticipant } from '../src/ds/index.js';
import { SimShard } from './memory_shard.js';

const PLACE = { pool: 'pool', container: 'container' };
const PARTICIPANTS: readonly DtxParticipant[] = [0, 1, 2].map((rank) => ({ rank, target: 0, shard: rank }));
const settle = () => new Promise((resolve) => setImmediate(resolve));

/** Three targets, led by the first. Time stands still, and flushes end only when the test says so. */
class Group {
  readonly clock = new ManualClock();
  readonly messages: string[] = [];
  private flushing: (() => void)[] = [];
  private readonly hlc = new Hlc();
  readonly shards = PARTICIPANTS.map(() => new SimShard(() => new Promise((resolve) => this.flushing.push(resolve))));
  private readonly targets = PARTICIPANTS.map(({ rank }) => new Dtx(this.hostOf(rank)));

  /** Writes a key on every target. Returns the number of flushes in each round that the client has waited for. */
  async transact(hlc: bigint, { isWide = true, isLate = false } = {}): Promise<number[]> {
    const partOf = (rank: number) => ({
      id: { uuid: 'client', hlc },
      place: PLACE,
      participants: PARTICIPANTS,
      version: 1,
      isWide,
      make: async (handle: DtxHandle) => {
        // as a value that is written to the device before the index
        if (isLate) await Promise.resolve();
        await this.shard(rank).write(handle, `key ${hlc}`, 'value');
      },
    });
    let isAcknowledged = false;
    const send = ({ rank }: DtxParticipant, order: DtxOrder) => this.to(rank, 'prepare').prepare({ ...partOf(rank), ...order });
    const led = this.target(0)
      .lead({ ...partOf(0), isResent: false, send })
      .finally(() => (isAcknowledged = true));
    const rounds = [];
    for (await settle(); !isAcknowledged; await settle()) rounds.push(this.endFlushes());
    await led;
    return rounds;
  }

  shard(rank: number): SimShard {
    return this.shards[rank] as SimShard;
  }

  target(rank: number): Dtx {
    return this.targets[rank] as Dtx;
  }

  private endFlushes(): number {
    const ending = this.flushing.splice(0);
    for (const end of ending) end();
    return ending.length;
  }

  count(kind: string): number {
    return this.messages.filter((message) => message === kind).length;
  }

  private to(rank: number, kind: string): Dtx {
    this.messages.push(kind);
    return this.target(rank);
  }

  private hostOf(self: number): DtxHost {
    return {
      clock: this.clock,
      peers: {
        commit: ({ rank }, place, ids) => this.to(rank, 'commit').commit(place, ids),
        abort: ({ rank }, place, tried) => this.to(rank, 'abort').abort(place, tried, 1),
        check: ({ rank }, place, tries) => this.to(rank, 'check').check(place, tries, 1),
      },
      now: () => this.hlc.get(),
      mapVersion: () => 1,
      isHere: ({ rank }) => rank === self,
      isUnclean: () => Promise.resolve(false),
      inService: async (_place, participants) => participants,
      withShard: async (_place, work) => work(this.shard(self)),
    };
  }
}

describe('a commit on several targets', () => {
  it.each([true, false])('waits for one round of parallel flushes (wide: %s)', async (isWide) => {
    expect(await new Group().transact(1n, { isWide })).toEqual([3]);
    expect(await new Group().transact(1n, { isWide, isLate: true })).toEqual([3]);
  });

  it('shares its message to each participant with the commits that follow it', async () => {
    const group = new Group();
    for (let hlc = 1n; hlc <= 20n; hlc++) await group.transact(hlc);
    expect([group.count('prepare'), group.count('commit')]).toEqual([40, 0]);
    group.clock.advance(50);
    await settle();
    expect(group.count('commit')).toBe(2);
    expect(group.shards.map((shard) => shard.read('key 20'))).toEqual(['value', 'value', 'value']);
  });

  it('is sent when a read waits for it, and so are the next ones, until no read has waited for a second', async () => {
    const group = new Group();
    await group.transact(1n);
    expect(() => group.shard(1).read('key 1')).toThrow('not decided');
    group.target(1).requestCommits(PLACE);
    group.target(1).requestCommits(PLACE);
    await settle();
    expect([group.shard(1).read('key 1'), group.count('check'), group.count('commit')]).toEqual(['value', 1, 2]);
    await group.transact(2n);
    expect([group.shard(2).read('key 2'), group.count('commit')]).toEqual(['value', 4]);
    group.clock.advance(1000);
    await group.transact(3n);
    expect(group.count('commit')).toBe(4);
  });

  it('is not requested for a replicated update, which its leader can show', async () => {
    const group = new Group();
    await group.transact(1n, { isWide: false });
    group.target(1).requestCommits(PLACE);
    expect(group.count('check')).toBe(0);
  });
});
