import type { Container } from '@daos/client';
import { ObjectType, objectIdToString, objectIdType } from '@daos/common';
import type { Dfs, NewEntry, dfsContCreate, dfsMount } from '@daos/dfs';
import type { Keyspace } from '@daos/dfs/keyspace';
import { assert } from '@daos/gurt';
import { InvariantError } from '@daos/simulation';

import { CLIENTS } from '../faults.js';
import { pick, stamp, stampOf, type Client, type Step, type Workload } from './workload.js';

export const BATCHES_LABEL = 'batches';
const FILES_PER_BATCH = 3;
/** Two chunks, so that a removal has to find several groups. */
const FILE_BYTES = 6000;
const CHUNK_BYTES = 4096;
const QUOTA_BYTES = 60_000;
/** With their keys, so many files are certainly below the quota. */
const FILES_BELOW_QUOTA = 7;
/** Targets can each admit two requests beyond the quota. */
const BATCHES_MAX = 40;
const ROOT_USER = { uid: 0, gid: 0, gids: [0] };

/** One client creates files in batches until its quota refuses them, and unlinks them singly or in batches. */
export class Batches implements Workload {
  private user: BatchUser | undefined;

  constructor(private readonly props: Readonly<Record<string, string>>) {}

  async start(client: Client): Promise<Step[]> {
    const { name, thread, pool } = client;
    if (name !== CLIENTS[1]) return [];
    const library = thread.require<{ dfsContCreate: typeof dfsContCreate; dfsMount: typeof dfsMount }>('@daos/dfs');
    const props = { ...this.props, quota: `${QUOTA_BYTES}` };
    await library.dfsContCreate(pool, { label: BATCHES_LABEL, props, chunkSize: CHUNK_BYTES, fileClass: 'RP_2GX' });
    const container = await client.open(BATCHES_LABEL);
    const keyspace = await thread.require<{ Keyspace: typeof Keyspace }>('@daos/dfs/keyspace').Keyspace.mount(container);
    const user = (this.user = new BatchUser(client, container, await library.dfsMount(container), keyspace));
    return [() => user.step()];
  }

  async finish(): Promise<void> {
    const { user } = this;
    assert(user, 'the client has started');
    await user.client.thread.run(() => user.finish());
  }
}

/** A file's name begins with the number of its batch, which is also its content. No name is used twice. */
class BatchUser {
  private count = 0;
  /** Acknowledged, and no removal was attempted. */
  private readonly present = new Set<string>();
  /** The files of each failed call. They are left alone, so that the end shows whether it was atomic. */
  private readonly doubtful: (readonly string[])[] = [];

  constructor(
    readonly client: Client,
    private readonly container: Container,
    private readonly dfs: Dfs,
    private readonly keyspace: Keyspace,
  ) {}

  async step(): Promise<void> {
    const { random } = this.client;
    if ((this.present.size === 0 || random.below(2) === 0) && (await this.create())) return;
    if (this.present.size === 0) return;
    const name = pick(random, [...this.present]);
    await this.read(name);
    await this.remove(random.below(2) === 0 ? [name] : [...this.present].slice(0, 2 * FILES_PER_BATCH));
  }

  /** The quota ends a series of batches. Once all files are removed, none of their objects is left, and a batch fits again. */
  async finish(): Promise<void> {
    for (let batches = 0; await this.create(); batches++) {
      if (batches === BATCHES_MAX) throw new InvariantError(`the quota has admitted ${this.present.size} files`);
    }
    const names = await this.checkListing();
    for (const name of names) await this.read(name);
    await this.remove(names);
    this.doubtful.length = 0;
    await this.checkNoData();
    await this.create();
  }

  /** False if the quota has refused the batch, which may not have fitted. */
  private async create(): Promise<boolean> {
    const directory = this.dfs.root;
    const body = { kind: 'file', content: stamp(++this.count, FILE_BYTES) } as const;
    const names = Array.from({ length: FILES_PER_BATCH }, (_, i) => `${this.count} ${i}`);
    try {
      await directory.batches.create(names.map((name): NewEntry => ({ directory, name, body, attributes: {} })));
    } catch (error) {
      if (!String(error).startsWith('DfsError: EDQUOT')) this.doubtful.push(names);
      else if (this.present.size + this.doubtful.flat().length + names.length > FILES_BELOW_QUOTA) return false;
      throw error;
    }
    for (const name of names) this.present.add(name);
    return true;
  }

  private async remove(names: readonly string[]): Promise<void> {
    const removeAll = (): Promise<Set<string>> => this.keyspace.removeFiles(new Map(names.map((name) => [name, ROOT_USER])));
    const gone = names.length > 1 ? await this.removing(names, removeAll) : new Set();
    const left = names.filter((name) => !gone.has(name));
    for (const name of left) this.present.add(name);
    for (const name of left) await this.removing([name], () => this.dfs.remove(`/${name}`));
  }

  private async removing<T>(names: readonly string[], call: () => Promise<T>): Promise<T> {
    for (const name of names) this.present.delete(name);
    try {
      return await call();
    } catch (error) {
      if (/QUOT/.test(String(error))) throw new InvariantError(`the quota has refused a removal: ${String(error)}`);
      this.doubtful.push(names);
      throw error;
    }
  }

  private async read(name: string): Promise<void> {
    const bytes = await this.dfs.readFile(`/${name}`);
    if (bytes.length === FILE_BYTES && stampOf(bytes) === parseInt(name)) return;
    throw new InvariantError(`file ${name} has ${bytes.length} bytes of batch ${stampOf(bytes)}`);
  }

  private async checkListing(): Promise<string[]> {
    const names: string[] = [];
    for await (const { name } of this.dfs.readdir('/')) names.push(name);
    const expected = [...this.present, ...this.doubtful.filter((files) => files.some((name) => names.includes(name))).flat()];
    if (String(names.sort()) !== String(expected.sort())) throw new InvariantError(`the files are [${names}] instead of [${expected}]`);
    return names;
  }

  private async checkNoData(): Promise<void> {
    for await (const oid of this.container.objects()) {
      if (objectIdType(oid) === ObjectType.ARRAY_BYTE) throw new InvariantError(`object ${objectIdToString(oid)} has outlived its file`);
    }
  }
}
