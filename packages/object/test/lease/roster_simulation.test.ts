import { seededRandom, type Random } from '@daos/gurt';
import { forSeeds, ManualClock, seedsOf } from '@daos/gurt/testing';

import { Roster, type RosterAnswer } from '../../src/dc/lease/roster.js';
import { REMEMBERED_MS } from '../../src/ds/lease/grants.js';
import { RosterGrants, type Author } from '../../src/ds/lease/roster_grants.js';
import { LEASE_MS_MAX } from '../../src/rpc.js';

const OID = { hi: 1n, lo: 2n };
const NAMES = 400;
const STEPS = 150;

/** The target of one object, which is restarted now and then, and messages that take their time or are not answered. */
class World {
  readonly clock = new ManualClock();
  readonly names = new Set<number>();
  /** Names that were called absent while the target had them. */
  readonly wrong: number[] = [];
  /** How long modifications of others have waited, each in all. */
  readonly waits: number[] = [];
  relied = 0;
  private grants = new RosterGrants();
  private servesFromMs = 0;
  private ids = 0n;

  constructor(readonly random: Random) {}

  get nowMs(): number {
    return this.clock.monotonicMs();
  }

  author(dtiClient: string): Author {
    return { container: 'c', dtiClient, dtiHlc: ++this.ids };
  }

  restart(): void {
    this.grants = new RosterGrants();
    this.servesFromMs = this.nowMs + LEASE_MS_MAX;
  }

  async write(author: Author, name: number): Promise<void> {
    await this.travel();
    for (let waitedMs = 0; ;) {
      await this.served();
      const waitMs = this.grants.waitMs(author, [{ oid: OID }], this.nowMs);
      if (waitMs === undefined) {
        this.names.add(name);
        if (waitedMs > 0) this.waits.push(waitedMs);
        return;
      }
      waitedMs += waitMs;
      await this.clock.sleep(waitMs);
    }
  }

  async ask(keeper: Author, marks: readonly number[] | undefined): Promise<RosterAnswer | undefined> {
    const answering = this.travel()
      .then(() => this.served())
      .then(() => this.answer(keeper, marks));
    if (this.random.below(10) === 0) return undefined;
    const answer = await answering;
    await this.travel();
    return answer;
  }

  private answer(keeper: Author, marks: readonly number[] | undefined): RosterAnswer {
    const { grants, nowMs } = this;
    grants.sweep(nowMs);
    const isShared = grants.isShared(keeper, OID) || (marks !== undefined && [...this.names].some((name) => !marks.includes(name)));
    if (marks && !isShared) grants.watch(keeper, OID, nowMs);
    return { ms: isShared ? 0 : grants.grant(keeper, OID, nowMs), isShared };
  }

  private async served(): Promise<void> {
    while (this.nowMs < this.servesFromMs) await this.clock.sleep(this.servesFromMs - this.nowMs);
  }

  private travel(): Promise<void> {
    return this.clock.sleep(this.random.below(this.random.below(15) === 0 ? 400 : 3));
  }
}

/** Looks names up and makes them, as a mount does; a write that it has sent before its roster began may still be on its way. */
async function keep(world: World, client: string): Promise<void> {
  const { random } = world;
  const early = world.author(client);
  const writes = random.below(4) === 0 ? [world.clock.sleep(random.below(400)).then(() => world.write(early, random.below(NAMES)))] : [];
  const keeper = world.author(client);
  const roster = new Roster(world.clock, (marks) => world.ask(keeper, marks));
  for (let step = 0; step < STEPS; step++) {
    for (let name = 0; name < NAMES; name++) if (world.names.has(name) && roster.lacks(name)) world.wrong.push(name);
    const name = random.below(NAMES);
    if (roster.lacks(name)) world.relied++;
    roster.add(name);
    writes.push(world.write(world.author(client), name));
    await world.clock.sleep(random.below(60) === 0 ? random.below(2 * REMEMBERED_MS) : random.below(12));
  }
  await Promise.all(writes);
}

async function simulate(seed: number): Promise<World> {
  const world = new World(seededRandom(seed));
  const { random } = world;
  const later = (act: () => unknown): Promise<unknown> => world.clock.sleep(random.below(random.below(2) === 0 ? 1000 : 30_000)).then(act);
  const actors = [
    keep(world, 'keeper'),
    ...(random.below(4) === 0 ? [later(() => keep(world, 'rival'))] : []),
    ...Array.from({ length: random.below(3) }, () => later(() => world.write(world.author('other'), random.below(NAMES)))),
    ...Array.from({ length: random.below(3) }, () => later(() => world.restart())),
  ];
  await world.clock.runUntil(Promise.all(actors));
  return world;
}

describe('rosters, with restarts, pauses, and messages that are late or not answered', () => {
  it('call no name absent that is there, and hold nobody up for more than one lease', async () => {
    let [relied, waited] = [0, 0];
    await forSeeds(seedsOf('lease/roster_simulation', 100), async (seed) => {
      const world = await simulate(seed);
      expect(world.wrong).toEqual([]);
      expect(Math.max(0, ...world.waits)).toBeLessThanOrEqual(LEASE_MS_MAX);
      relied += world.relied;
      waited += world.waits.length;
    });
    expect(relied).toBeGreaterThan(0);
    expect(waited).toBeGreaterThan(0);
  }, 86_400_000);
});
