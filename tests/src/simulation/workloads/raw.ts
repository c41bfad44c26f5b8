import type { Container } from '@daos/client';
import { InvariantError } from '@daos/simulation';

import type { Harness, RawObject } from '../../raw/raw_object.js';
import { AGGREGATION_MS, RAW_LABEL, RawObjects, rawContainerOf } from '../../raw/raw_objects.js';
import type { Cluster } from '../cluster.js';
import { CLIENTS } from '../faults.js';
import { BRIEF, pick, type Client, type Step, type Workload } from './workload.js';

const OBJECTS_PER_CLASS = 2;
const SNAPSHOT_SHARE = 0.3;
/** For each object, when a rebuild begins. */
const BURST_OPERATIONS = 2;

/** Returns whether a step has succeeded, and fails the seed for an error that no fault explains. */
type Attempt = (client: Client, step: Step) => Promise<boolean>;

interface Writer {
  readonly client: Client;
  readonly container: Container;
  readonly raw: RawObjects;
}

/** Transactions that modify the same keys of an object several times: see `tests/src/raw`. */
export class Raw implements Workload {
  /** Differences that the previous release may have caused. */
  inherited = 0;
  private readonly writers: Writer[] = [];
  private readonly bursts = new Map<Client, Promise<unknown>>();
  private isEnding = false;

  constructor(
    private readonly cluster: Cluster,
    private readonly failures: 1 | 2,
    private readonly attempt: Attempt,
  ) {
    cluster.onRebuild = () => {
      for (const writer of this.writers)
        if (!this.isEnding && !this.bursts.has(writer.client)) this.bursts.set(writer.client, this.burst(writer));
    };
  }

  async start(client: Client): Promise<Step[]> {
    if (!CLIENTS.includes(client.name)) return [];
    const { props, classes } = rawContainerOf(this.failures, this.cluster.settings.ranks);
    if (client.name === CLIENTS[0]) await client.pool.contCreate({ label: RAW_LABEL, props });
    const container = await client.open(RAW_LABEL);
    const raw = await RawObjects.create(this.harnessOf(client), container, classes, OBJECTS_PER_CLASS);
    const writer = { client, container, raw };
    for (const object of raw.objects) await object.modify(container);
    this.writers.push(writer);
    const snapshot = async (): Promise<void> => {
      if (client.random.next() < SNAPSHOT_SHARE) await raw.snapshot(container);
    };
    return [() => this.checkAndModify(writer), () => pick(client.random, raw.objects).modify(container), snapshot];
  }

  /** For a pool that has just recovered, before later writes replace what a rebuild has copied. */
  async checkPresent(): Promise<void> {
    for (const { client, container, raw } of this.writers)
      await client.thread.run(() => this.attempt(client, () => raw.checkAll(container, { withSnapshots: false })));
  }

  /** Resolves when no burst writes any more. */
  async stop(): Promise<void> {
    this.isEnding = true;
    await Promise.all(this.bursts.values());
  }

  async finish({ thread }: Client): Promise<void> {
    const check = ({ client, container, raw }: Writer): Promise<void> =>
      client.thread.run(() => raw.checkAggregated(container, () => client.thread.sleep(AGGREGATION_MS)));
    await Promise.all(this.writers.map(check));
    await thread.sleep(1);
  }

  private async checkAndModify({ client, container, raw }: Writer): Promise<void> {
    const { excuses } = this.cluster;
    const [object, mayHide] = [pick(client.random, raw.objects), excuses.isCalm];
    await raw.checkOne(container, object, mayHide).catch((error: unknown) => {
      // A fault may have taken a shard beside the hidden ones.
      if (error instanceof InvariantError || !mayHide || excuses.isCalm) throw error;
    });
    await object.modify(container);
  }

  /** A rebuild takes a tenth of a second, which the other steps would miss. */
  private async burst({ client, container, raw }: Writer): Promise<void> {
    const modify = async (object: RawObject): Promise<void> => {
      for (let i = 0; i < BURST_OPERATIONS; i++) if (!(await this.attempt(client, () => object.modify(container)))) return;
    };
    await client.thread.run(() => Promise.all(raw.objects.map(modify))).catch((error: unknown) => this.cluster.simulation.fail(error));
    this.bursts.delete(client);
  }

  private harnessOf(client: Client): Harness {
    const { cluster } = this;
    return {
      random: client.random,
      options: () => {
        if (this.isEnding || cluster.excuses.isCalm) return {};
        // Many transactions that keep retrying on a dead rank cost minutes of CPU time.
        return this.bursts.has(client) ? BRIEF : client.options();
      },
      isPreviousClient: cluster.runsPrevious(client.name),
      hasPreviousEngine: () => cluster.hasPreviousEngine,
      wrongData: (message) => new InvariantError(`${client.name}: ${message}`),
      inherited: (message) => {
        this.inherited++;
        cluster.log(`INHERITED by ${client.name}: ${message}`);
      },
    };
  }
}
