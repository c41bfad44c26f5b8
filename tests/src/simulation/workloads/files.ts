import type { dfsMount } from '@daos/dfs';
import {
  ROOT_ID,
  type CacheTimes,
  type Durability,
  type KernelCache,
  type MountedVfs,
  type Vfs,
  type VfsFile,
  type vfsMount,
} from '@daos/dfs/vfs';
import { assert } from '@daos/gurt';
import { InvariantError, type Simulation } from '@daos/simulation';

import { violations, type Operation } from '../../history.js';
import { CLIENTS } from '../faults.js';
import { pick, recorded, stamp, stampOf, type Client, type Step, type Workload } from './workload.js';

const FILE_BYTES = 3000;
const FILE = { mode: 0o100644, umask: 0, uid: 0, gid: 0 };
const done = (): Promise<void> => Promise.resolve();
export const NO_KERNEL: KernelCache = { expireName: done, invalidateAttributes: done, invalidatePages: done, prune: done };
export const NO_TIMES: CacheTimes = { attributesMs: 0, nameMs: 0, directoryNameMs: 0, absentMs: 0, keepsData: false, trustsNames: false };

/** Mounts without a kernel. Each client overwrites a file that all read, and renames another, which therefore has exactly one name. */
export class Files implements Workload {
  private readonly history: Operation[] = [];
  private readonly mounts = new WeakMap<Client, MountedVfs>();
  private counter = 0;

  constructor(
    private readonly simulation: Simulation<never>,
    private readonly label: string,
    private readonly durability: Durability,
  ) {}

  async start(client: Client): Promise<Step[]> {
    const { name, thread, random } = client;
    const dfs = await thread.require<{ dfsMount: typeof dfsMount }>('@daos/dfs').dfsMount(await client.open(this.label), { posix: true });
    const options = { kernel: NO_KERNEL, times: NO_TIMES, usesLeases: true, durability: this.durability };
    const mount = thread.require<{ vfsMount: typeof vfsMount }>('@daos/dfs/vfs').vfsMount(dfs, options);
    this.mounts.set(client, mount);
    const { vfs } = mount;
    const read = (): Promise<void> => this.read(vfs, name, pick(random, CLIENTS));
    if (!CLIENTS.includes(name)) return [read];
    for (const file of [name, `moved ${name} 0`]) await vfs.create(ROOT_ID, Buffer.from(file), FILE);
    return [read, () => (random.below(3) > 0 ? this.overwrite(vfs, name) : this.rename(vfs, name))];
  }

  readonly locksOf = (client: Client): NonNullable<MountedVfs['locks']> => {
    const locks = this.mounts.get(client)?.locks;
    assert(locks, 'the client has a writable mount');
    return locks;
  };

  readonly recordRead = (client: string, owner: string, read: () => Promise<number>): Promise<void> =>
    this.record({ kind: 'read', client, key: `file ${owner}.`, value: 0 }, read);

  async finish(): Promise<void> {
    const [violation] = violations(this.history);
    if (violation) throw new InvariantError(`the mounts contradict each other: ${JSON.stringify(violation)}`);
  }

  private read(vfs: Vfs, client: string, owner: string): Promise<void> {
    const into = Buffer.alloc(FILE_BYTES);
    const read = async (file: VfsFile): Promise<number> => stampOf(into.subarray(0, await vfs.read(file, into, 0n)));
    return this.recordRead(client, owner, () => withFile(vfs, owner, false, read));
  }

  private overwrite(vfs: Vfs, client: string): Promise<void> {
    const value = ++this.counter;
    const write = async (file: VfsFile): Promise<number> => {
      await vfs.write(file, stamp(value, FILE_BYTES), 0n, { appends: false, isSync: false, isInPages: false });
      await vfs.flush(file);
      return value;
    };
    return this.record({ kind: 'write', client, key: `file ${client}.`, value }, () => withFile(vfs, client, true, write));
  }

  private rename(vfs: Vfs, client: string): Promise<void> {
    return this.record({ kind: 'names', client, key: 'rename', value: 0 }, async () => {
      const names: Buffer[] = [];
      for await (const page of vfs.list(ROOT_ID))
        names.push(...page.map(({ name }) => name).filter((name) => name.includes(` ${client} `)));
      if (names[0]) await vfs.rename(ROOT_ID, names[0], ROOT_ID, Buffer.from(`moved ${client} ${++this.counter}`));
      return names.length;
    });
  }

  private record(call: Pick<Operation, 'kind' | 'client' | 'key' | 'value'>, run: () => Promise<number>): Promise<void> {
    return recorded(this.simulation, this.history, call, run);
  }
}

/** A file that does not exist yet counts as 0. */
export async function withFile(vfs: Vfs, name: string, writes: boolean, use: (file: VfsFile) => Promise<number>): Promise<number> {
  const { node } = await vfs.lookup(ROOT_ID, Buffer.from(name));
  if (node === undefined) return 0;
  try {
    const { file } = await vfs.open(node, { writes, fillsPages: false, isSync: false });
    return await use(file).finally(() => vfs.release(file));
  } finally {
    vfs.forget(node, 1);
  }
}
