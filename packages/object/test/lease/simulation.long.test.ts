import { Hlc, type Epoch } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { forSeeds, ManualClock, seedsOf } from '@daos/gurt/testing';

import { Tenure, type Granted } from '../../src/dc/lease/tenure.js';
import { LeaseGrants, type Moment } from '../../src/ds/lease/grants.js';

const KEY = { container: 'c', oid: { hi: 1n, lo: 2n }, dkey: Buffer.from('folder') };
const CLIENTS = 3;
const RUN_MS = 6000;
/** Of two clocks; servers refuse more than a second. */
const SKEW_MS_MAX = 900;
/** A lease, the time for which a clock stands still that was ahead, and some slow messages. */
const CHANGE_MS_MAX = 2500;
const START_MS = Date.UTC(2026, 0, 1);

interface Version {
  readonly epoch: Epoch;
  readonly madeMs: number;
}

/** Somebody took a version for granted. */
interface Relied {
  readonly version: number;
  readonly epoch: Epoch;
  readonly beganMs: number;
}

/** The target that holds a value, another one where clients read and write, and messages that take their time or get lost. */
class World {
  readonly clock = new ManualClock();
  readonly grants = new LeaseGrants();
  readonly holder: Hlc;
  readonly worker: Hlc;
  readonly versions: Version[];
  readonly relied: Relied[] = [];
  readonly changes: { readonly tries: number; readonly ms: number }[] = [];
  newestRead: Epoch = 0n;
  holders = 0n;

  constructor(readonly random: Random) {
    this.holder = this.newHlc();
    this.worker = this.newHlc();
    this.versions = [{ epoch: this.holder.get(), madeMs: 0 }];
  }

  get nowMs(): number {
    return this.clock.monotonicMs();
  }

  get moment(): Moment {
    return { epoch: this.holder.get(), ms: this.nowMs };
  }

  newHlc(): Hlc {
    let [skewMs, jumpMs] = [0, 0];
    return new Hlc(() => {
      if (this.nowMs >= jumpMs)
        [skewMs, jumpMs] = [this.random.below(2) * this.random.below(SKEW_MS_MAX), this.nowMs + this.random.below(1500)];
      return START_MS + this.nowMs + skewMs;
    });
  }

  async travel(from: Hlc, to: Hlc): Promise<void> {
    const sent = from.get();
    await this.clock.sleep(this.random.below(this.random.below(12) === 0 ? 150 : 4));
    to.receive(sent);
  }

  /** Undefined when the caller has given up: the request arrives all the same. */
  async call<T>(from: Hlc, to: Hlc, serve: () => T): Promise<{ readonly answer: T } | undefined> {
    const served = this.travel(from, to).then(serve);
    if (this.random.below(10) === 0) return undefined;
    const answer = await served;
    await this.travel(to, from);
    return { answer };
  }
}

class Client {
  private readonly hlc: Hlc;
  private version = 0;
  private tenure: Tenure;

  constructor(private readonly world: World) {
    this.hlc = world.newHlc();
    this.tenure = this.newTenure();
  }

  async work(): Promise<void> {
    const { world } = this;
    while (world.nowMs < RUN_MS) {
      await (world.random.below(2) === 0 ? this.read() : this.write());
      await world.clock.sleep(1 + world.random.below(20));
    }
  }

  async change(): Promise<void> {
    const { world, hlc } = this;
    const beganMs = world.nowMs;
    for (let tries = 1; ; tries++) {
      if (this.tenure.isHeld) await this.tenure.giveBack();
      const leader = world.random.below(2) === 0 ? world.holder : world.worker;
      await world.travel(hlc, leader);
      const epoch = leader.get();
      await world.travel(leader, world.holder);
      const waitMs = world.grants.waitMs(KEY.container, [KEY], epoch, world.moment);
      if (waitMs === undefined && epoch > world.newestRead && epoch > (world.versions.at(-1) as Version).epoch) {
        world.versions.push({ epoch, madeMs: world.nowMs });
        world.changes.push({ tries, ms: world.nowMs - beganMs });
        return;
      }
      await world.clock.sleep((waitMs ?? 0) + 2);
      await world.travel(world.holder, hlc);
    }
  }

  private async read(): Promise<void> {
    const { world, version, tenure } = this;
    const beganMs = world.nowMs;
    const read = await world.call(this.hlc, world.worker, () => world.worker.get());
    if (read && tenure.covers(read.answer)) world.relied.push({ version, epoch: read.answer, beganMs });
    else this.look();
  }

  private async write(): Promise<void> {
    const { world, version, tenure } = this;
    const beganMs = world.nowMs;
    const until = tenure.take();
    if (until === undefined) return this.look();
    const answered = await world.call(this.hlc, world.worker, () => {
      const epoch = world.worker.get();
      if (epoch <= until) world.relied.push({ version, epoch, beganMs });
    });
    tenure.release(answered !== undefined);
  }

  /** Who does without a lease finds out what is there. */
  private look(): void {
    const version = this.world.versions.length - 1;
    if (version === this.version) return;
    this.version = version;
    this.tenure = this.newTenure();
  }

  private newTenure(): Tenure {
    const { version } = this;
    const ask = async (holder: bigint): Promise<Granted | undefined> => {
      const { world } = this;
      const granted = await world.call(this.hlc, world.holder, () => {
        const now = world.moment;
        world.newestRead = now.epoch;
        if (version !== world.versions.length - 1) return undefined;
        const end = world.grants.grant(KEY, String(holder), (world.versions[version] as Version).epoch, now);
        return end && { from: now.epoch, until: end.epoch, ms: end.ms - now.ms };
      });
      return granted?.answer;
    };
    const giveBack = async (holder: bigint): Promise<void> => {
      const { world } = this;
      await world.call(this.hlc, world.holder, () => world.grants.takeBack(KEY, String(holder), world.moment));
    };
    return new Tenure(this.world.clock, { newHolder: () => this.world.holders++, ask, giveBack });
  }
}

async function simulate(seed: number): Promise<World> {
  const world = new World(seededRandom(seed));
  const clients = Array.from({ length: 1 + world.random.below(CLIENTS) }, () => new Client(world));
  const changes = async (): Promise<void> => {
    while (world.nowMs < RUN_MS) {
      await world.clock.sleep(world.random.below(1500));
      await (clients[world.random.below(clients.length)] as Client).change();
    }
  };
  // each has two calls under way
  await world.clock.runUntil(Promise.all([changes(), ...clients.flatMap((client) => [client.work(), client.work()])]));
  return world;
}

describe('leases, with clocks that differ and jump, and messages that are late or not answered', () => {
  it('tell of no value at an epoch at which it was not there, nor to a call that began after its change; and every change gets its turn', async () => {
    let [relied, waited] = [0, 0];
    await forSeeds(seedsOf('lease/simulation', 100), async (seed) => {
      const world = await simulate(seed);
      const wrong = world.relied.filter(({ version, epoch, beganMs }) => {
        const [own, next] = world.versions.slice(version) as [Version, Version?];
        return epoch < own.epoch || (next !== undefined && (epoch >= next.epoch || beganMs > next.madeMs));
      });
      expect(wrong).toEqual([]);
      expect(Math.max(...world.changes.map(({ ms }) => ms))).toBeLessThan(CHANGE_MS_MAX);
      relied += world.relied.length;
      waited += world.changes.filter(({ tries }) => tries > 1).length;
    });
    expect(relied).toBeGreaterThan(0);
    expect(waited).toBeGreaterThan(0);
  }, 86_400_000);
});
