import type { dfsMount } from '@daos/dfs';
import type { CacheBudget, Keyspace } from '@daos/dfs/keyspace';
import { InvariantError, type Simulation } from '@daos/simulation';

import { violations, type Operation } from '../../history.js';
import { CLIENTS } from '../faults.js';
import { pick, recorded, stamp, stampOf, type Client, type Step, type Workload } from './workload.js';

const ROOT_USER = { uid: 0, gid: 0, gids: [0] };
const CACHE_BYTES = 1 << 20;
const KEY_BYTES = 2000;
/** A round outlasts the trust in a lease. Like a gateway's clients, its reads do not wait for each other, so they go on while it is cut off. */
const ROUND_READS = 40;
const READ_GAP_MS = 100;
/** Targets grant no lease on what changes every second. */
const WRITE_GAP_MS = 2500;

interface Library {
  readonly Keyspace: typeof Keyspace;
  readonly CacheBudget: typeof CacheBudget;
}

/**
 * Gateways' keyspaces with their caches, beside the mounts of `Files`. Each client replaces a key, and gives that key's directory ever higher
 * owners. All read these, by key and in listings, and the files that the mounts overwrite.
 */
export class Keys implements Workload {
  private readonly history: Operation[] = [];
  private counter = 0;

  /** `recordFileRead` adds a read to the history of the mounts. */
  constructor(
    private readonly simulation: Simulation<never>,
    private readonly label: string,
    private readonly recordFileRead: (client: string, owner: string, read: () => Promise<number>) => Promise<void>,
  ) {}

  async start(client: Client): Promise<Step[]> {
    const { name, thread, random } = client;
    const library = thread.require<Library>('@daos/dfs/keyspace');
    const keyspace = await library.Keyspace.mount(await client.open(this.label), { cache: new library.CacheBudget(CACHE_BYTES) });
    const contentOf = async (key: string): Promise<number> => {
      const opened = await keyspace.open(key, ROOT_USER, { isWhole: true });
      const blocks: Buffer[] = [];
      try {
        for await (const block of opened?.read(0, opened.info.size) ?? []) blocks.push(Buffer.from(block));
      } catch (error) {
        // Only a download of a file that has changed meanwhile may end with ESTALE, and is repeated.
        const now = (error as { code?: string }).code === 'ESTALE' && (await keyspace.open(key, ROOT_USER, { isInfoOnly: true }));
        if (!now) throw error;
        await now.close();
        if (now.info.epoch === opened?.info.epoch) throw error;
        return await contentOf(key);
      } finally {
        await opened?.close();
      }
      return stampOf(Buffer.concat(blocks));
    };
    const listed = async (owner: string): Promise<number> => {
      const { keys } = await keyspace.list(ROOT_USER, { prefix: `of-${owner}/`, delimiter: '', after: '', limit: 10 });
      return stampOf(keys[0]?.annotation);
    };
    const ownerOf = async (owner: string): Promise<number> =>
      (await keyspace.open(`of-${owner}/key`, ROOT_USER, { isInfoOnly: true }))?.info.above[1]?.inode.uid ?? 0;
    const reads = [
      (owner: string) => this.recordFileRead(name, owner, () => contentOf(owner)),
      (owner: string) => this.record('read', name, `key ${owner}`, 0, () => contentOf(`of-${owner}/key`)),
      (owner: string) => this.record('read', name, `key ${owner}`, 0, () => listed(owner)),
      (owner: string) => this.record('read', name, `owner ${owner}`, 0, () => ownerOf(owner)),
    ];
    const read = async (): Promise<void> => {
      const failures: unknown[] = [];
      const round: Promise<unknown>[] = [];
      while (round.length < ROUND_READS && failures.length === 0) {
        round.push(pick(random, reads)(pick(random, CLIENTS)).catch((error: unknown) => failures.push(error)));
        await thread.sleep(READ_GAP_MS);
      }
      await Promise.all(round);
      if (failures.length > 0) throw failures[0];
    };
    if (!CLIENTS.includes(name)) return [read];
    const dfs = await thread.require<{ dfsMount: typeof dfsMount }>('@daos/dfs').dfsMount(await client.open(this.label));
    let hasKey = false;
    const write = (): Promise<void> => {
      const value = ++this.counter;
      if (hasKey && random.below(3) === 0) {
        return this.record('write', name, `owner ${name}`, value, () => dfs.chown(`/of-${name}`, value, 0).then(() => value));
      }
      return this.record('write', name, `key ${name}`, value, async () => {
        await keyspace.put(`of-${name}/key`, ROOT_USER, {
          size: KEY_BYTES,
          data: stamp(value, KEY_BYTES),
          annotation: () => stamp(value, 4),
        });
        hasKey = true;
        return value;
      });
    };
    return [read, () => thread.sleep(WRITE_GAP_MS).then(write)];
  }

  async finish(): Promise<void> {
    const [violation] = violations(this.history);
    if (violation) throw new InvariantError(`the keyspaces contradict each other: ${JSON.stringify(violation)}`);
  }

  private record(kind: Operation['kind'], client: string, key: string, value: number, run: () => Promise<number>): Promise<void> {
    return recorded(this.simulation, this.history, { kind, client, key, value }, run);
  }
}
