import { DaosError, Hlc, type DerName, type Epoch } from '@daos/common';
import { systemClock, type Clock } from '@daos/gurt';
import { ManualClock, until } from '@daos/gurt/testing';

import { Dtx, DtxStanding, type DtxHost, type DtxTransaction, type DtxParticipant } from '../src/ds/index.js';
import { participantsDecode, participantsEncode } from '../src/ds/participants.js';
import { SimShard } from './memory_shard.js';

const PLACE = { pool: 'pool', container: 'container' };
const PARTICIPANTS: readonly DtxParticipant[] = [0, 1, 2].map((rank) => ({ rank, target: 0, shard: rank }));

/** The leader, rank 0, with what it tells the others. */
class Leader {
  canFlush = true;
  readonly shard = new SimShard(() => (this.canFlush ? Promise.resolve() : Promise.reject(new DaosError('NVME_IO', 'as the test wants'))));
  readonly told: string[] = [];
  mapVersion = 3;
  hasContainer = true;
  /** Why the shard cannot be opened. */
  refusal: DerName | undefined;
  /** Ranks that do not hear what they are told. */
  readonly deaf = new Set<number>();
  readonly excluded = new Set<number>();
  /** What others know of any transaction. */
  standing: DtxStanding = DtxStanding.UNKNOWN;
  readonly dtx: Dtx;
  private readonly hlc = new Hlc();
  isUnclean = false;
  /** How often the health of the container was asked for. */
  looks = 0;

  constructor(clock: Clock = systemClock) {
    const tell =
      (what: string) =>
      async ({ rank }: DtxParticipant): Promise<void> => {
        this.told.push(`${what} ${rank}`);
        if (this.deaf.has(rank)) throw new DaosError('TIMEDOUT', 'deaf');
      };
    const host: DtxHost = {
      clock,
      peers: {
        commit: tell('commit'),
        abort: tell('abort'),
        check: async ({ rank }, _place, tries) => {
          if (this.deaf.has(rank)) throw new DaosError('TIMEDOUT', 'deaf');
          return tries.map(() => this.standing);
        },
      },
      now: () => this.hlc.get(),
      mapVersion: () => this.mapVersion,
      isUnclean: async () => {
        this.looks++;
        return this.isUnclean;
      },
      isHere: ({ rank }) => rank === 0,
      inService: (_place, participants) => Promise.resolve(participants.filter(({ rank }) => !this.excluded.has(rank))),
      withShard: async (_place, work) => {
        if (this.refusal) throw new DaosError(this.refusal, 'the shard is closed');
        if (!this.hasContainer) throw new DaosError('NONEXIST', 'no container');
        return work(this.shard);
      },
    };
    this.dtx = new Dtx(host);
  }

  /** Leads a write of `key`; `answer` is what each of the others has against it. */
  write(hlc: Epoch, change: Partial<DtxTransaction> = {}, answer: (rank: number) => DerName | undefined = () => undefined): Promise<Epoch> {
    return this.dtx.lead({
      id: { uuid: 'client', hlc },
      place: PLACE,
      participants: PARTICIPANTS,
      version: 3,
      isResent: false,
      make: (handle) => this.shard.write(handle, 'key', `value ${hlc}`),
      send: async ({ rank }) => {
        this.told.push(`prepare ${rank}`);
        const der = answer(rank);
        if (der) throw new DaosError(der, 'as the test wants');
      },
      ...change,
    });
  }
}

it('backs off from aborts that fail, however many new ones fail meanwhile, and completes them when the participant returns', async () => {
  const WRITES = 100;
  const clock = new ManualClock();
  const leader = new Leader(clock);
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    await new Promise(setImmediate);
  };
  leader.deaf.add(2);
  for (let n = 1; n <= WRITES; n++) {
    const make: DtxTransaction['make'] = (handle) => leader.shard.write(handle, `key ${n}`, 'value');
    await expect(leader.write(BigInt(n), { make }, (rank) => (rank === 2 ? 'UNREACH' : undefined))).rejects.toThrow('DER_TIMEDOUT');
    await pass(10);
  }
  // A pass repeats each of them, and a second of backoff has seven passes.
  expect(leader.told.filter((what) => what === 'abort 2').length).toBeLessThan(8 * WRITES);
  leader.deaf.clear();
  await pass(1000);
  expect(leader.shard.openCount).toBe(0);
  await leader.dtx.close();
});

it('does not commit what a target without a vote has refused, when the first abort has failed', async () => {
  const clock = new ManualClock();
  const leader = new Leader(clock);
  // Rank 2 is being filled. It and rank 1 have the map in which that has ended, and refuse the orders of the leader.
  leader.excluded.add(2);
  leader.deaf.add(1);
  await expect(leader.write(1n, {}, (rank) => (rank === 2 ? 'STALE' : undefined))).rejects.toThrow('DER_INPROGRESS');
  leader.deaf.clear();
  leader.standing = DtxStanding.PREPARED;
  clock.advance(1000);
  await new Promise(setImmediate);
  expect([leader.shard.openCount, leader.shard.read('key'), leader.told.includes('commit 1')]).toEqual([0, undefined, false]);
  await leader.dtx.close();
});

describe('a modification of several copies', () => {
  let leader: Leader;
  beforeEach(() => {
    leader = new Leader();
  });
  afterEach(() => leader.dtx.close());

  it('counts when all have prepared it; they hear of that afterwards', async () => {
    await leader.write(1n);
    expect(leader.shard.read('key')).toBe('value 1');
    expect(leader.told).toEqual(['prepare 1', 'prepare 2']);
    await leader.dtx.close();
    expect(leader.told.slice(2).sort()).toEqual(['commit 1', 'commit 2']);
    expect(leader.shard.openCount).toBe(0);
  });

  it('leaves nothing behind when one refuses it, and tells what that has against it', async () => {
    await leader.write(1n);
    const refused = leader.write(2n, {}, (rank) => (rank === 1 ? 'INPROGRESS' : 'NOSPACE'));
    await expect(refused).rejects.toMatchObject({ der: 'NOSPACE' });
    expect(leader.told.slice(-2).sort()).toEqual(['abort 1', 'abort 2']);
    expect(leader.shard.read('key')).toBe('value 1');
  });

  it('names the copy that does not answer', async () => {
    await expect(leader.write(1n, {}, (rank) => (rank === 2 ? 'UNREACH' : undefined))).rejects.toThrow(/DER_TIMEDOUT.*rank 2 target 0/);
  });

  it('holds a snapshot back while it is in doubt, unless that is older', async () => {
    leader.deaf.add(2);
    await expect(leader.write(1n, {}, (rank) => (rank === 2 ? 'UNREACH' : undefined))).rejects.toThrow('DER_TIMEDOUT');
    leader.standing = DtxStanding.PREPARED;
    const { epoch } = leader.shard.dtxOpen()[0]!;
    await leader.dtx.decidedUpTo(PLACE, epoch - 1n);
    const seenAtSnapshot = leader.dtx.decidedUpTo(PLACE, epoch).then(() => leader.shard.read('key'));
    await new Promise((resolve) => setTimeout(resolve, 50));
    leader.deaf.clear();
    expect(await seenAtSnapshot).toBe('value 1');
  });

  it.each(['NVME_IO', 'AGAIN', 'UNREACH'] as const)(
    'fails a snapshot while its shard gives DER_%s, until that is excluded',
    async (der) => {
      const snapshot = () => leader.dtx.decidedUpTo(PLACE, 1n, PARTICIPANTS[0]);
      leader.refusal = der;
      await expect(snapshot()).rejects.toThrow(/DER_UNREACH.*the shard is closed/);
      leader.excluded.add(0);
      await snapshot();
    },
  );

  it("is not committed while the leader's own part is not durable", async () => {
    leader.canFlush = false;
    leader.deaf.add(1).add(2);
    await expect(leader.write(1n)).rejects.toThrow('DER_INPROGRESS');
    leader.standing = DtxStanding.PREPARED;
    leader.deaf.clear();
    await leader.write(1n, { isResent: true }).catch(() => undefined);
    expect(leader.told.filter((what) => what.startsWith('commit'))).toEqual([]);
    leader.canFlush = true;
    await leader.write(1n, { isResent: true });
    expect(leader.shard.read('key')).toBe('value 1');
  });

  it('is not readable at a leader that cannot store it, although the others have committed it', async () => {
    leader.canFlush = false;
    leader.shard.dtxCommit = () => Promise.reject(new DaosError('NVME_IO'));
    leader.deaf.add(1).add(2);
    await expect(leader.write(1n)).rejects.toThrow('DER_INPROGRESS');
    leader.standing = DtxStanding.COMMITTED;
    leader.deaf.clear();
    await until(() => leader.told.includes('commit 1'));
    expect(leader.shard.read('key')).toBeUndefined();
  });

  it('is judged by the leader alone when it has conditions: nobody else hears of one that fails', async () => {
    const make = (): Promise<void> => Promise.reject(new DaosError('EXIST', 'the key is there'));
    await expect(leader.write(1n, { make })).rejects.toMatchObject({ der: 'EXIST' });
    expect(leader.told.filter((what) => what.startsWith('prepare'))).toEqual([]);
  });

  it('is made once, however often it is sent', async () => {
    const epoch = await leader.write(1n);
    await leader.write(2n);
    expect(await leader.write(1n, { isResent: true })).toBe(epoch);
    expect(leader.shard.read('key')).toBe('value 2');
  });

  it('is tried again once at a later epoch when somebody has read what it changes', async () => {
    let tries = 0;
    await leader.write(1n, {}, (rank) => (rank === 1 && tries++ === 0 ? 'TX_RESTART' : undefined));
    expect(leader.shard.read('key')).toBe('value 1');
    await expect(leader.write(2n, {}, () => 'TX_RESTART')).rejects.toMatchObject({ der: 'INPROGRESS' });
  });
});

describe('a transaction that cannot be taken back everywhere', () => {
  let leader: Leader;
  beforeEach(() => {
    leader = new Leader();
  });
  afterEach(() => leader.dtx.close());

  it('stays with its leader, which says that it is not decided, and decides it when all answer', async () => {
    leader.deaf.add(2);
    leader.standing = DtxStanding.UNDECIDED;
    await expect(leader.write(1n, {}, (rank) => (rank === 1 ? 'NOSPACE' : undefined))).rejects.toMatchObject({ der: 'INPROGRESS' });
    expect(leader.shard.openCount).toBe(1);
    leader.deaf.clear();
    leader.standing = DtxStanding.UNKNOWN;
    await expect(leader.write(1n, { isResent: true }, () => 'NOSPACE')).rejects.toMatchObject({ der: 'NOSPACE' });
    expect([leader.shard.openCount, leader.shard.read('key')]).toEqual([0, undefined]);
  });

  it('counts after all when the others turn out to have prepared it', async () => {
    leader.deaf.add(1).add(2);
    leader.standing = DtxStanding.UNDECIDED;
    await expect(leader.write(1n, {}, () => 'TIMEDOUT')).rejects.toMatchObject({ der: 'TIMEDOUT' });
    expect(leader.shard.read('key')).toBeUndefined();
    leader.deaf.clear();
    leader.standing = DtxStanding.PREPARED;
    await leader.write(1n, { isResent: true }, () => 'NOSPACE');
    expect(leader.shard.read('key')).toBe('value 1');
  });

  it('is not refused for good as long as another participant has something left of an earlier sending', async () => {
    const make = (): Promise<void> => Promise.reject(new DaosError('NOSPACE', 'the disk is full'));
    leader.standing = DtxStanding.PREPARED;
    await expect(leader.write(1n, { isResent: true, make })).rejects.toMatchObject({ der: 'INPROGRESS' });
    leader.standing = DtxStanding.UNKNOWN;
    await expect(leader.write(1n, { isResent: true, make })).rejects.toMatchObject({ der: 'NOSPACE' });
  });
});

describe('a leader', () => {
  let leader: Leader;
  beforeEach(() => {
    leader = new Leader();
  });
  afterEach(() => leader.dtx.close());

  it('does not wait for a participant that was excluded', async () => {
    const never = new Promise<void>(() => undefined);
    const written = leader.write(1n, { send: ({ rank }) => (rank === 2 ? never : Promise.resolve()) });
    await new Promise((resolve) => setTimeout(resolve, 10));
    leader.excluded.add(2);
    leader.dtx.mapChanged(PLACE.pool);
    await expect(written).rejects.toThrow(/DER_TIMEDOUT.*rank 2 target 0.*excluded/);
    expect(leader.told).toEqual(['abort 1']);
    expect(leader.shard.openCount).toBe(0);
  });

  it('tells nobody of a solo transaction', async () => {
    await leader.write(1n, { participants: PARTICIPANTS.slice(0, 1) });
    await leader.write(2n, { participants: PARTICIPANTS.slice(0, 1) });
    await leader.write(1n, { participants: PARTICIPANTS.slice(0, 1), isResent: true });
    expect([leader.shard.read('key'), leader.told, leader.shard.openCount]).toEqual(['value 2', [], 0]);
  });

  it('keeps nothing of a transaction that only reads, and lets its client read again when something has changed', async () => {
    const epoch = await leader.write(1n);
    const read = (since: Epoch): Promise<Epoch> =>
      leader.write(2n, {
        isWide: true,
        modificationCount: 0,
        make: (handle) => leader.shard.checkRead(handle, 'key', since),
      });
    await read(epoch);
    expect(leader.shard.dtxOpen([{ uuid: 'client', hlc: 2n }])).toEqual([]);
    await expect(read(epoch - 1n)).rejects.toMatchObject({ der: 'TX_RESTART' });
  });
});

describe('a participant', () => {
  it('takes no orders from a leader that does not know its pool map, and tells nothing to one that knows a later one', async () => {
    const { dtx, shard } = new Leader();
    const id = { uuid: 'client', hlc: 1n };
    await dtx.prepare({
      id,
      place: PLACE,
      participants: PARTICIPANTS,
      version: 3,
      epoch: 10n,
      isResent: false,
      make: (handle) => shard.write(handle, 'key', 'value'),
    });
    await expect(dtx.abort(PLACE, { id, epoch: 10n }, 2)).rejects.toMatchObject({ der: 'STALE' });
    const late = dtx.prepare({
      id: { ...id, hlc: 2n },
      place: PLACE,
      participants: PARTICIPANTS,
      version: 2,
      epoch: 11n,
      isResent: false,
      make: () => Promise.resolve(),
    });
    await expect(late).rejects.toMatchObject({ der: 'STALE' });
    for (const version of [2, 4]) expect(await dtx.check(PLACE, [{ id, epoch: 10n }], version)).toEqual([DtxStanding.UNDECIDED]);
    expect(
      await dtx.check(
        PLACE,
        [
          { id, epoch: 10n },
          { id, epoch: 9n },
        ],
        3,
      ),
    ).toEqual([DtxStanding.PREPARED, DtxStanding.UNKNOWN]);
    await dtx.abort(PLACE, { id, epoch: 10n }, 3);
    expect(await dtx.check(PLACE, [{ id, epoch: 10n }], 3)).toEqual([DtxStanding.UNKNOWN]);
    await dtx.close();
  });
});

describe('a target on which the container was never opened', () => {
  it('knows no transaction of it, and has nothing to take back', async () => {
    const leader = new Leader();
    leader.hasContainer = false;
    const tried = { id: { uuid: 'client', hlc: 1n }, epoch: 10n };
    expect(await leader.dtx.check(PLACE, [tried], 3)).toEqual([DtxStanding.UNKNOWN]);
    await leader.dtx.abort(PLACE, tried, 3);
    await leader.dtx.close();
  });
});

describe('a target with a newer pool map than the one who asks', () => {
  it('does not vote against a transaction, because it may have been emptied since it prepared that', async () => {
    const leader = new Leader();
    const committed = { id: { uuid: 'client', hlc: 1n }, epoch: await leader.write(1n) };
    const unknown = { id: { uuid: 'client', hlc: 2n }, epoch: 10n };
    expect(await leader.dtx.check(PLACE, [committed, unknown], 2)).toEqual([DtxStanding.COMMITTED, DtxStanding.UNDECIDED]);
    await leader.dtx.close();
  });
});

describe('a transaction that has waited for another one', () => {
  it('is refused when the pool map has changed meanwhile: a server may be gone that had shown it what it relies on', async () => {
    const leader = new Leader();
    let tries = 0;
    const make = (): Promise<void> => {
      tries++;
      leader.mapVersion = 4;
      return Promise.reject(new DaosError('INPROGRESS', 'another one is in the way'));
    };
    await expect(leader.write(1n, { isWide: true, make })).rejects.toMatchObject({ der: 'STALE' });
    expect(tries).toBe(1);
    await leader.dtx.close();
  });
});

describe('a target that does not know the newest pool map yet', () => {
  it('takes part when it has learned of it', async () => {
    const leader = new Leader();
    const written = leader.write(1n, { version: 4 });
    await new Promise((resolve) => setTimeout(resolve, 20));
    expect(leader.told).toEqual([]);
    leader.mapVersion = 4;
    await written;
    expect(leader.shard.read('key')).toBe('value 1');
    await leader.dtx.close();
  });
});

describe('a participant that is busy with a transaction', () => {
  it('tells others that it is undecided, and takes nothing back meanwhile', async () => {
    const { dtx } = new Leader();
    const id = { uuid: 'client', hlc: 1n };
    let finish = (): void => undefined;
    const made = new Promise<void>((resolve) => {
      finish = resolve;
    });
    const prepared = dtx.prepare({
      id,
      place: PLACE,
      participants: PARTICIPANTS,
      version: 3,
      epoch: 10n,
      isResent: false,
      make: () => made,
    });
    expect(await dtx.check(PLACE, [{ id, epoch: 10n }], 3)).toEqual([DtxStanding.UNDECIDED]);
    await expect(dtx.abort(PLACE, { id, epoch: 10n }, 3)).rejects.toMatchObject({ der: 'INPROGRESS' });
    finish();
    await prepared;
    expect(await dtx.check(PLACE, [{ id, epoch: 10n }], 3)).toEqual([DtxStanding.UNKNOWN]);
    await dtx.close();
  });
});

describe('the participants of a transaction', () => {
  it('are kept with it, and damaged ones are found', () => {
    const kept = participantsEncode(PARTICIPANTS);
    expect(participantsDecode(kept)).toEqual(PARTICIPANTS);
    expect(() => participantsDecode({ ...kept, bytes: kept.bytes.subarray(1) })).toThrow('DER_IO');
  });
});

describe('a transaction in doubt', () => {
  let leader: Leader;
  beforeEach(async () => {
    leader = new Leader();
    leader.deaf.add(1).add(2);
    await expect(leader.write(1n, { isWide: true }, () => 'TIMEDOUT')).rejects.toMatchObject({ der: 'TIMEDOUT' });
  });
  afterEach(() => leader.dtx.close());

  const looked = async (): Promise<void> => {
    leader.dtx.mapChanged(PLACE.pool);
    await until(() => leader.looks > 1 || leader.shard.openCount === 0);
  };

  it('is aborted when the others have forgotten so old a transaction', async () => {
    leader.standing = DtxStanding.FORGOTTEN;
    leader.deaf.clear();
    await until(() => leader.shard.openCount === 0);
    expect(leader.shard.read('key')).toBeUndefined();
  });

  it.each([
    ['never prepared it', DtxStanding.UNKNOWN, undefined],
    ['had prepared it', DtxStanding.PREPARED, 'value 1'],
  ])('waits for an excluded group of an unclean container, which %s', async (_, standing, value) => {
    leader.isUnclean = true;
    leader.excluded.add(1).add(2);
    await looked();
    const { undecided, oldest, suspects } = leader.dtx.survey(PLACE.pool);
    expect(undecided).toMatchObject([{ container: PLACE.container, dtx: { epoch: oldest } }]);
    expect(suspects.sort()).toEqual([1, 2]);
    leader.standing = standing;
    leader.deaf.clear();
    await until(() => leader.shard.openCount === 0);
    expect(leader.shard.read('key')).toBe(value);
  });

  it('commits when the owner has accepted the loss of that group', async () => {
    leader.isUnclean = true;
    leader.excluded.add(1).add(2);
    await looked();
    leader.isUnclean = false;
    await until(() => leader.shard.openCount === 0);
    expect(leader.shard.read('key')).toBe('value 1');
  });
});
