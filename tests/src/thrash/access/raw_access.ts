import type { Container } from '@daos/client';
import { assert, seededRandom } from '@daos/gurt';

import type { Harness } from '../../raw/raw_object.js';
import { AGGREGATION_MS, RAW_LABEL, RawObjects, rawContainerOf } from '../../raw/raw_objects.js';
import { Violation } from '../model/violation.js';
import type { Configuration } from '../plan.js';
import type { World } from '../world.js';

const OBJECTS_PER_CLASS = 8;
/** Shorter than some faults, so that transactions fail and are repeated. */
const TIMEOUTS_MS = [5000, 60_000];

export function hasRawObjects({ hasDisks, redundancy }: Configuration): boolean {
  return !hasDisks && redundancy !== 'none';
}

/** The container of raw objects, which the thrasher's own process reads and writes: see `tests/src/raw`. */
export class RawAccess {
  /** Differences that the previous release may have caused. */
  inherited = 0;
  private objects: RawObjects | undefined;
  private isChecking = false;

  constructor(private readonly world: World) {}

  async start(seed: number): Promise<void> {
    const { configuration, pool } = this.world;
    const { ranks, hasSpareRank, hasTwoParities, hasChecksums } = configuration;
    if (!hasRawObjects(configuration)) return;
    const { props, classes } = rawContainerOf(hasTwoParities ? 2 : 1, ranks - Number(hasSpareRank));
    await pool.contCreate({ label: RAW_LABEL, props: { ...props, rd_lvl: '1', cksum: hasChecksums ? 'crc32' : 'off' } });
    await using container = await pool.contOpen(RAW_LABEL, { mode: 'rw' });
    this.objects = await RawObjects.create(this.harnessOf(seed), container, classes, OBJECTS_PER_CLASS);
  }

  /** With a handle of its own, since a fault may have closed any other. */
  async use(work: (raw: RawObjects, container: Container) => Promise<unknown>): Promise<void> {
    assert(this.objects, 'the configuration has raw objects');
    await using container = await this.world.pool.contOpen(RAW_LABEL, { mode: 'rw' });
    await work(this.objects, container);
  }

  /** On a healthy system. */
  check(): Promise<void> {
    return this.checking((raw, container) => raw.checkAll(container, { withSnapshots: true }));
  }

  /** The last check, on a healthy and idle system. Afterwards the container is no longer needed. */
  checkAggregated(): Promise<void> {
    return this.checking(async (raw, container) => {
      await raw.checkAggregated(container, () => this.world.sleep(AGGREGATION_MS));
      this.objects = undefined;
    });
  }

  get exists(): boolean {
    return this.objects !== undefined;
  }

  private async checking(work: (raw: RawObjects, container: Container) => Promise<void>): Promise<void> {
    if (!this.objects) return;
    this.isChecking = true;
    await this.world.attempt('rawObjects', () => this.use(work));
    this.isChecking = false;
  }

  private harnessOf(seed: number): Harness {
    const { world } = this;
    const random = seededRandom(seed);
    return {
      random,
      options: () => (this.isChecking ? {} : { timeoutMs: TIMEOUTS_MS[random.below(TIMEOUTS_MS.length)] as number }),
      isPreviousClient: false,
      hasPreviousEngine: () => world.cluster.hasPreviousServer,
      wrongData: (message) => new Violation('wrong data', message),
      inherited: (message) => {
        this.inherited++;
        world.log(`INHERITED: ${message}`);
      },
    };
  }
}
