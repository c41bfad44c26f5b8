import type { Pool } from '@daos/client';
import type { dfsMount } from '@daos/dfs';
import { ROOT_ID, type Durability, type MountedVfs, type VfsFile, type vfsMount } from '@daos/dfs/vfs';
import type { Simulation } from '@daos/simulation';

import { NO_KERNEL, NO_TIMES, withFile } from '../files.js';
import { pick, stamp, type Client } from '../workload.js';
import { ABSENT, FILE_BYTES, contentOf, uniform, type Change, type Ledger } from './ledger.js';

const FILE = { mode: 0o100644, umask: 0, uid: 0, gid: 0 };
const FOR_WRITING = { writes: true, fillsPages: false, isSync: false };
/** Files stay open for long enough to meet a command of the owner. */
const OPEN_MS_MAX = 15_000;

/** A program on a writable mount, which enters what it does and sees in the container's ledger. */
export class User {
  private version = 0;

  private constructor(
    private readonly simulation: Simulation<never>,
    readonly client: Client,
    private readonly ledger: Ledger,
    readonly mount: MountedVfs,
  ) {}

  static async mount(simulation: Simulation<never>, client: Client, pool: Pool, ledger: Ledger, durability: Durability): Promise<User> {
    const { thread } = client;
    const container = await pool.contOpen(ledger.label, { mode: 'rw' });
    const dfs = await thread.require<{ dfsMount: typeof dfsMount }>('@daos/dfs').dfsMount(container, { posix: true });
    const options = { kernel: NO_KERNEL, times: NO_TIMES, usesLeases: true, durability };
    return new User(simulation, client, ledger, thread.require<{ vfsMount: typeof vfsMount }>('@daos/dfs/vfs').vfsMount(dfs, options));
  }

  /** Enters nothing if the file was replaced meanwhile: only its own mount keeps a removed file readable. */
  async read(name: string): Promise<void> {
    const { vfs } = this.mount;
    const [startMs, into] = [this.simulation.nowMs, Buffer.alloc(FILE_BYTES)];
    const observe = (bytes: Buffer | undefined): void => {
      const files = new Map([[name, contentOf(bytes)]]);
      this.ledger.observe({ what: `the mount of ${this.client.name}`, files, startMs, endMs: this.simulation.nowMs });
    };
    const exists = await this.withFile(name, false, async (file) => {
      const length = await vfs.read(file, into, 0n);
      const { node } = await vfs.lookup(ROOT_ID, Buffer.from(name));
      if (node === file.node.id) observe(into.subarray(0, length));
      if (node !== undefined) vfs.forget(node, 1);
    });
    if (!exists) observe(undefined);
  }

  /** Overwrites or removes a file that it keeps open, or creates it. No other program modifies that file. */
  async modify(name: string): Promise<void> {
    const { random } = this.client;
    const startMs = this.simulation.nowMs;
    const how = pick(random, ['overwrite', 'overwrite', 'remove'] as const);
    if (await this.withFile(name, how === 'overwrite' || random.below(2) === 0, (file) => this[how](name, file, startMs))) return;
    await this[pick(random, ['create', 'upload'] as const)](name, startMs);
  }

  /** An asynchronous mount reports what a rollback has dropped at the next `fsync` of a directory, however late that is. */
  async collectLoss(): Promise<void> {
    await this.mount.vfs.syncDirectory(ROOT_ID).catch((error: unknown) => {
      if (!String(error).includes('the container was rolled back')) throw error;
    });
  }

  private async overwrite(name: string, file: VfsFile, startMs: number): Promise<void> {
    const version = ++this.version;
    const change = await this.record('a write', name, version, startMs, () => this.write(file, version));
    await this.linger();
    await this.mount.vfs.fsync(file);
    change.storedMs = this.simulation.nowMs;
  }

  private async remove(name: string, _: VfsFile, startMs: number): Promise<void> {
    const { vfs } = this.mount;
    const change = await this.record('a removal', name, ABSENT, startMs, () => vfs.remove(ROOT_ID, Buffer.from(name), false));
    await vfs.syncDirectory(ROOT_ID);
    change.storedMs = this.simulation.nowMs;
    await this.linger();
  }

  private async create(name: string, startMs: number): Promise<void> {
    const change = this.ledger.change('a creation', new Map([[name, uniform(0)]]), startMs);
    const write = async (file: VfsFile): Promise<void> => {
      change.acceptedMs = this.simulation.nowMs;
      await this.overwrite(name, file, startMs);
    };
    await this.withNewFile(name, write).finally(() => (change.acceptedMs = Math.min(change.acceptedMs, this.simulation.nowMs)));
  }

  /** As S3 does: the file gets its name when it is complete. */
  private upload(name: string, startMs: number): Promise<void> {
    const { vfs } = this.mount;
    const version = ++this.version;
    return this.withNewFile(undefined, async (file) => {
      await this.write(file, version);
      await vfs.fsync(file);
      await this.linger();
      const change = await this.record('an upload', name, version, startMs, () => vfs.link(file.node.id, ROOT_ID, Buffer.from(name)));
      vfs.forget(file.node.id, 1);
      await vfs.syncDirectory(ROOT_ID);
      change.storedMs = this.simulation.nowMs;
    });
  }

  private async record(what: string, name: string, value: number, startMs: number, call: () => unknown): Promise<Change> {
    const change = this.ledger.change(what, new Map([[name, uniform(value)]]), startMs);
    try {
      await call();
    } finally {
      change.acceptedMs = this.simulation.nowMs;
    }
    return change;
  }

  private async write(file: VfsFile, version: number): Promise<void> {
    await this.mount.vfs.write(file, stamp(version, FILE_BYTES), 0n, { appends: false, isSync: false, isInPages: false });
  }

  /** False if there is no such file. */
  private async withFile(name: string, writes: boolean, use: (file: VfsFile) => Promise<void>): Promise<boolean> {
    return (await withFile(this.mount.vfs, name, writes, (file) => use(file).then(() => 1))) > 0;
  }

  private async withNewFile(name: string | undefined, use: (file: VfsFile) => Promise<void>): Promise<void> {
    const { vfs } = this.mount;
    const { file } = await vfs.createFile(ROOT_ID, name === undefined ? undefined : Buffer.from(name), FILE, FOR_WRITING);
    await use(file)
      .finally(() => vfs.release(file))
      .finally(() => vfs.forget(file.node.id, 1));
  }

  private linger(): Promise<void> {
    return this.client.thread.sleep(OPEN_MS_MAX * this.client.random.next() ** 3);
  }
}
