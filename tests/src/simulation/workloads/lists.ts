import type { Container, KvObject, OpOptions, Tx } from '@daos/client';
import type { Epoch } from '@daos/common';
import { InvariantError, type Simulation } from '@daos/simulation';

import { serializabilityViolation, type ListTransaction } from '../serializability.js';
import { pick, type Client, type Step, type Workload } from './workload.js';

const KEYS_PER_OBJECT = 4;
const SNAPSHOTS_MAX = 3;

interface Key {
  readonly name: string;
  readonly kv: KvObject;
}

/** Transactions across objects, plain reads and reads at snapshots, which together have to be strictly serializable. */
export class Lists implements Workload {
  private readonly history: ListTransaction[] = [];
  private readonly snapshots: { readonly epoch: Epoch; readonly transaction: ListTransaction & { reads: Map<string, number[]> } }[] = [];
  private snapshotTries = 0;
  private nextId = 1;

  constructor(
    private readonly simulation: Simulation<never>,
    private readonly label: string,
    private readonly classes: readonly string[],
  ) {}

  async start(client: Client): Promise<Step[]> {
    const container = await client.open(this.label);
    const keys = await this.keysOf(container);
    const key = (): Key => pick(client.random, keys);
    return [
      () => this.append(client, container, [...new Set([key(), key(), key()])]),
      () => (client.random.below(4) > 0 ? this.readNewest(client, key()) : this.readSnapshot(client, container, key())),
    ];
  }

  async finish(client: Client): Promise<void> {
    const container = await client.open(this.label);
    const keys = await this.keysOf(container);
    for (const snapshot of this.snapshots) for (const key of keys) await this.readAt(container, key, snapshot);
    const violation = serializabilityViolation(this.history, await read(keys, {}));
    if (violation) throw new InvariantError(`container ${this.label} is not strictly serializable: ${violation}`);
  }

  private async keysOf(container: Container): Promise<Key[]> {
    const keys: Key[] = [];
    for (const name of this.classes) {
      const kv = await container.kv(`lists ${name}`, { class: name });
      keys.push(...Array.from({ length: KEYS_PER_OBJECT }, (_, i) => ({ name: `${name}/${i}`, kv })));
    }
    return keys;
  }

  /** Each attempt has an ID of its own. One that is repeated has aborted. */
  private async append(client: Client, container: Container, keys: readonly Key[]): Promise<void> {
    const options = client.options();
    const written = keys.slice(client.random.below(keys.length));
    const startMs = this.simulation.nowMs;
    let attempt: (ListTransaction & { endMs: number }) | undefined;
    await container.runTx(async (tx) => {
      if (attempt) this.history.splice(this.history.indexOf(attempt), 1);
      attempt = undefined;
      const [id, reads] = [this.nextId++, await read(keys, { ...options, tx })];
      for (const { name, kv } of written) await kv.put(name, [...(reads.get(name) ?? []), id].join(), { tx });
      attempt = { id, reads, appends: written.map(({ name }) => name), startMs, endMs: Infinity };
      this.history.push(attempt);
    }, options);
    if (attempt) attempt.endMs = this.simulation.nowMs;
  }

  private async readNewest(client: Client, key: Key): Promise<void> {
    const startMs = this.simulation.nowMs;
    const reads = await read([key], client.options());
    this.history.push({ id: this.nextId++, reads, appends: [], startMs, endMs: this.simulation.nowMs });
  }

  /** All reads at one snapshot are one transaction, which ran while the snapshot was being created. */
  private async readSnapshot(client: Client, container: Container, key: Key): Promise<void> {
    if (this.snapshotTries < SNAPSHOTS_MAX && client.random.below(2) === 0) {
      this.snapshotTries++;
      const startMs = this.simulation.nowMs;
      const epoch = await container.createSnapshot(client.options());
      const transaction = { id: this.nextId++, reads: new Map(), appends: [], startMs, endMs: this.simulation.nowMs };
      this.history.push(transaction);
      this.snapshots.push({ epoch, transaction });
    } else if (this.snapshots.length > 0) await this.readAt(container, key, pick(client.random, this.snapshots));
  }

  private async readAt(container: Container, key: Key, { epoch, transaction }: Lists['snapshots'][number]): Promise<void> {
    const list = (await read([key], { tx: container.txOpenSnap(epoch) })).get(key.name) ?? [];
    const before = transaction.reads.get(key.name) ?? list;
    if (`${before}` !== `${list}`) throw new InvariantError(`${key.name} at snapshot ${epoch} was [${before}], and is [${list}]`);
    transaction.reads.set(key.name, list);
  }
}

async function read(keys: readonly Key[], options: OpOptions & { readonly tx?: Tx }): Promise<Map<string, number[]>> {
  const texts = await Promise.all(keys.map(({ name, kv }) => kv.get(name, { ...options, encoding: 'utf8' })));
  return new Map(keys.map(({ name }, i) => [name, texts[i]?.split(',').map(Number) ?? []]));
}
