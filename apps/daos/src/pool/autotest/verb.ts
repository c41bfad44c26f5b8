import type { Container, KvObject, Pool } from '@daos/client';
import { isDaosError, uuidGenerate, type Uuid } from '@daos/common';
import { ContextError } from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import { assert } from '@daos/gurt';

import { withPool } from '../../session.js';
import { Steps } from './steps.js';
import { generateLayouts, insertValues, verifyValues, type Limits } from './workloads.js';

const DEADLINE_SECONDS_DEFAULT = 30;
const VALUES_MAX = 1_000_000;
const MIB = 1024 * 1024;
/** The pool may be in use: one step takes at most this share of the free space, so that all of them together leave most of it. */
const SPACE_SHARE = 1 / 20;
/** Generous estimate of what a key and its record take in the index. */
const INDEX_BYTES_PER_VALUE = 1024;

interface ValueTest {
  /** Number of the step that inserts; the following ones read back and punch. The numbers are DAOS's. */
  readonly step: number;
  readonly name: string;
  readonly valueBytes: number;
  readonly redundancy: number;
}

const VALUE_TESTS: readonly ValueTest[] = [
  { step: 20, name: '128B', valueBytes: 128, redundancy: 0 },
  { step: 24, name: '4KB', valueBytes: 4096, redundancy: 0 },
  { step: 28, name: '1MB', valueBytes: MIB, redundancy: 0 },
  { step: 40, name: 'RF1', valueBytes: 128, redundancy: 1 },
  { step: 42, name: 'RF2', valueBytes: 128, redundancy: 2 },
];

/** `daos pool autotest`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  return withPool(context, context.args[0], { mode: 'rw' }, async (pool) => {
    const test = new Autotest(context, pool);
    const failures: unknown[] = [];
    // also after a failure or Ctrl-C, nothing is left in the pool
    for (const part of [() => test.run(), () => test.cleanUp()]) await part().catch((error: unknown) => failures.push(error));
    const json = { steps: test.steps.results };
    if (failures.length > 0) throw new VerbFailure(new ContextError(`autotest of pool ${context.args[0] ?? ''} failed`, failures[0]), json);
    context.io.print('\nAll steps passed.\n');
    return { json };
  });
}

class Autotest {
  readonly steps: Steps;
  /** Noted before each creation, whose reply may be lost. */
  private readonly created: Uuid[] = [];
  /** Indexed by redundancy factor. */
  private readonly containers: Container[] = [];

  constructor(
    private readonly context: VerbContext,
    private readonly pool: Pool,
  ) {
    this.steps = new Steps(context.io);
  }

  async run(): Promise<void> {
    await this.steps.run(2, 'Creating containers', () => this.createContainers());
    await this.layouts(10, 'Generating 1M S1 layouts', 'S1', 1_000_000);
    await this.layouts(11, 'Generating 10K SX layouts', 'SX', 10_000);
    for (const test of VALUE_TESTS) await this.values(test);
  }

  cleanUp(): Promise<void> {
    return this.steps.run(97, 'Destroying containers', async () => {
      for (const uuid of this.created) {
        await this.pool.contDestroy(uuid, { force: true }).catch((error: unknown) => {
          if (!isDaosError(error, 'NONEXIST')) throw new ContextError(`remove container ${uuid} with "daos container destroy"`, error);
        });
      }
    });
  }

  private async createContainers(): Promise<void> {
    const { signal } = this.context;
    for (const redundancy of new Set(VALUE_TESTS.map((test) => test.redundancy))) {
      const uuid = uuidGenerate();
      this.created.push(uuid);
      await this.pool.contCreate({ uuid, props: { rd_fac: String(redundancy) }, signal });
      this.containers[redundancy] = await this.pool.contOpen(uuid, { mode: 'rw', signal });
    }
  }

  private container(redundancy: number): Container {
    const container = this.containers[redundancy];
    assert(container !== undefined, 'the containers are created first');
    return container;
  }

  private layouts(step: number, operation: string, objectClass: string, count: number): Promise<void> {
    return this.steps.run(step, operation, async () => ({
      operations: await generateLayouts(this.container(0), objectClass, this.limits(count)),
    }));
  }

  private async values(test: ValueTest): Promise<void> {
    const { step, name, valueBytes, redundancy } = test;
    const { options, signal } = this.context;
    const stored: { kv?: KvObject; count: number } = { count: 0 };
    await this.steps.run(step, `Inserting ${name} values`, async () => {
      if (valueBytes >= MIB && options.skipBig === true) return { skipped: '--skip-big was given' };
      const count = await this.affordableCount(test);
      if (count === 0) return { skipped: 'the pool has too little free space' };
      try {
        stored.kv = await this.container(redundancy).kvCreate({ class: redundancy === 0 ? 'SX' : `RP_${redundancy + 1}GX` });
      } catch (error) {
        // the pool has too few fault domains for this redundancy
        if (redundancy > 0 && isDaosError(error, 'INVAL')) return { skipped: error.detail };
        throw error;
      }
      stored.count = await insertValues(stored.kv, valueBytes, this.limits(count));
      return { operations: stored.count };
    });
    const { kv, count } = stored;
    if (!kv) return;
    await this.steps.run(step + 1, `Reading ${name} values back`, async () => ({
      operations: await verifyValues(kv, valueBytes, count, signal),
    }));
    if (redundancy === 0) await this.steps.run(step + 3, 'Punching object', () => kv.destroy({ signal }));
  }

  /** Judged by the fullest target, and as if the values went to each tier. */
  private async affordableCount({ valueBytes, redundancy }: ValueTest): Promise<number> {
    const { tiers, activeTargetCount } = await this.pool.query({ signal: this.context.signal });
    const used = tiers.filter(({ totalBytes }) => totalBytes > 0);
    const counts = used.map(({ minBytes }, index) => {
      // large values are not in the index of a pool that has a data tier
      const dataBytes = valueBytes >= MIB && index < used.length - 1 ? 0 : valueBytes;
      return (minBytes * activeTargetCount * SPACE_SHARE) / ((dataBytes + INDEX_BYTES_PER_VALUE) * (redundancy + 1));
    });
    return Math.floor(Math.min(VALUES_MAX, ...counts));
  }

  private limits(count: number): Limits {
    const { options, signal } = this.context;
    return { count, durationMs: Number(options.deadlineLimit ?? DEADLINE_SECONDS_DEFAULT) * 1000, signal };
  }
}
