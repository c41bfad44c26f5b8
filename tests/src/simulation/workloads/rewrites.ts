import type * as history from '@daos/client/internal';
import { InvariantError } from '@daos/simulation';

import { pick, stamp, stampOf, type Client, type Step, type Workload } from './workload.js';

const KEYS = ['a', 'b', 'c', 'd'];
const VALUE_BYTES = 16;
const OPTIONS = { class: 'RP_2GX' };

/**
 * The protocol of rollbacks and incremental restores. The first client gives all keys a new version, one by one, and sometimes stops in
 * between. No reader may see a version whose rewrite has not ended, or miss one whose rewrite has.
 */
export class Rewrites implements Workload {
  private version = 0;
  /** The versions whose end was requested, and the last one whose end was acknowledged. */
  private readonly ending = new Set([0]);
  private ended = 0;
  private writer: string | undefined;

  constructor(private readonly label: string) {}

  async start(client: Client): Promise<Step[]> {
    if (this.writer === undefined) {
      await using container = await client.open(this.label);
      await container.kv('versions', OPTIONS);
      this.writer = client.name;
    }
    const read = await this.reader(client);
    return [() => read(pick(client.random, KEYS)), ...(client.name === this.writer ? [() => this.rewrite(client)] : [])];
  }

  async finish(client: Client): Promise<void> {
    const read = await this.reader(client);
    for (const key of KEYS) await read(key);
  }

  private async reader(client: Client): Promise<(key: string) => Promise<void>> {
    const kv = await (await client.pool.contOpen(this.label, { mode: 'ro' })).kv('versions', OPTIONS);
    return async (key) => {
      const { ended } = this;
      const seen = stampOf(await kv.get(key, client.options()));
      if (seen < ended || !this.ending.has(seen))
        throw new InvariantError(`key ${key} has version ${seen} after rewrite ${ended} has ended`);
    };
  }

  private async rewrite({ open, thread, random }: Client): Promise<void> {
    const { beginRewrite, endRewrite } = thread.require<typeof history>('@daos/client/internal');
    const version = ++this.version;
    const container = await open(this.label);
    const { stable } = await beginRewrite(container, `before ${version}`, 'evict');
    const kv = await container.kv('versions', OPTIONS);
    for (const key of KEYS) {
      await kv.put(key, stamp(version, VALUE_BYTES));
      if (random.below(8) === 0) return container.close();
    }
    this.ending.add(version);
    await endRewrite(container);
    this.ended = version;
    await container.destroySnapshot(stable);
  }
}
