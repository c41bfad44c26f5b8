import type { KvObject } from '@daos/client';
import { InvariantError } from '@daos/simulation';

import { BRIEF, type Client, type Step, type Workload } from './workload.js';

/** Transactions that write two new keys and read nothing, so they reach their commit also while a participant is away. */
export class Pairs implements Workload {
  private count = 0;
  private readonly acknowledged = new Set<number>();

  constructor(
    private readonly label: string,
    private readonly className: string,
  ) {}

  async start(client: Client): Promise<Step[]> {
    const container = await client.open(this.label);
    const kv = await container.kv('pairs', { class: this.className });
    const write = async (): Promise<void> => {
      const id = ++this.count;
      await container.runTx(async (tx) => {
        for (const key of keysOf(id)) await kv.put(key, 'value', { tx });
      }, BRIEF);
      this.acknowledged.add(id);
    };
    return [write];
  }

  async finish(client: Client): Promise<void> {
    const kv: KvObject = await (await client.open(this.label)).kv('pairs', { class: this.className });
    const stored = new Set<string>();
    for await (const key of kv.keys()) stored.add(key.toString());
    for (let id = 1; id <= this.count; id++) {
      const found = keysOf(id).filter((key) => stored.has(key)).length;
      if (found === 2 || (found === 0 && !this.acknowledged.has(id))) continue;
      throw new InvariantError(`container ${this.label} has ${found} of the two keys of transaction ${id}`);
    }
  }
}

function keysOf(id: number): string[] {
  return [`${id} left`, `${id} right`];
}
