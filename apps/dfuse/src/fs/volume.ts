import type { Container, Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import { dfsMount } from '@daos/dfs';
import { ROOT_ID, type Durability } from '@daos/dfs/vfs';
import { getLogger } from '@daos/gurt';

import type { NodeEntry } from '../protocol/reply.js';
import type { Handler, SessionOptions } from '../protocol/session.js';
import { AttributeRequests } from './attributes.js';
import { CACHING_ATTRIBUTES, CACHING_OFF, cachingOf, type Caching } from './caching.js';
import { DataRequests } from './data.js';
import { DirectoryRequests, listerOf } from './directories.js';
import { LockRequests } from './locks/requests.js';
import { Mounted, type MountPlace, type MountSource } from './mounted.js';
import { NameRequests } from './names.js';
import { Space } from './space.js';

const log = getLogger('dfuse');

/** How containers are opened. */
export interface VolumeOptions {
  readonly readOnly: boolean;
  readonly isMultiUser: boolean;
  readonly caches: boolean;
  readonly writesBack: boolean;
  readonly durability: Durability;
  readonly flags: SessionOptions['flags'];
  /** A write from any place in a program's memory is one request. */
  readonly takesAnyTransfer: boolean;
  /** Locks hold among all mounts of the container. */
  readonly sharesLocks: boolean;
  /** A link to another container leads into it. */
  readonly followsLinks: boolean;
  /** Epoch or name of a snapshot to show in place of the present. */
  readonly snapshot?: bigint | string | undefined;
}

/** A part of the mount, which answers requests about its own nodes. */
export interface Part {
  readonly number: number;
  /** False: it could be closed, nobody refers to it. */
  readonly isUsed: boolean;
  readonly isWritable: boolean;
  /** Undefined: it knows nothing of that. */
  handlerOf(opcode: number): Handler | undefined;
  /** The kernel gives references to a node back. */
  forget(node: bigint, lookups: number): void;
  /** Its root: another reference of the kernel. */
  enter(): Promise<NodeEntry>;
  close(): Promise<unknown>;
}

/** An open container. */
export class Volume implements Part {
  readonly mounted: Mounted;
  /** What it was opened by, and what else leads to it. */
  readonly keys = new Set<string>();
  /** Its directory `.snapshots`, once that was entered. */
  snapshots: Part | undefined;
  private readonly handlers: ReadonlyMap<number, Handler>;

  private constructor(private readonly source: MountSource) {
    const mounted = (this.mounted = new Mounted(source));
    const locks = new LockRequests(mounted, (node) => source.surroundings.notifier.receiveReleases(node));
    const space = new Space(source.container);
    const requests = [
      new NameRequests(mounted),
      new DataRequests(mounted, locks, space),
      new DirectoryRequests(listerOf(mounted)),
      new AttributeRequests(mounted, space),
      locks,
    ];
    this.handlers = new Map(requests.flatMap((group): [number, Handler][] => group.handlers()));
  }

  /** Opens a container. One that may only be read is opened so. */
  static async open(place: MountPlace, name: string, options: VolumeOptions): Promise<Volume> {
    const container = await openContainer(place.pool, name, options);
    try {
      const { isMultiUser, writesBack, takesAnyTransfer, sharesLocks, followsLinks } = options;
      const snapshot = typeof options.snapshot === 'string' ? await container.findSnapshot(options.snapshot) : options.snapshot;
      const dfs = await dfsMount(container, snapshot === undefined ? { posix: true } : { snapshot });
      const caching = options.caches ? await cachingFor(container) : CACHING_OFF;
      if (options.durability === 'async' && !caching.keepsData)
        log.warn(`--async has no effect on container ${name}, whose dfuse-data-cache is off`);
      const number = place.numberOf(identityOf(container.uuid, snapshot));
      return new Volume({
        ...place,
        number,
        container,
        dfs,
        snapshot,
        caching,
        isMultiUser,
        writesBack,
        syncsDirectories: options.flags.dirSync === true,
        usesLeases: options.caches,
        durability: caching.keepsData ? options.durability : 'write',
        takesAnyTransfer,
        sharesLocks,
        followsLinks,
      });
    } catch (error) {
      await container.close().catch(() => undefined);
      throw error;
    }
  }

  get number(): number {
    return this.source.number;
  }

  get identity(): string {
    return identityOf(this.source.container.uuid, this.source.snapshot);
  }

  get isUsed(): boolean {
    return this.mounted.references > 0 || this.mounted.files.size > 0;
  }

  get isWritable(): boolean {
    return this.source.dfs.writable;
  }

  handlerOf(opcode: number): Handler | undefined {
    return this.handlers.get(opcode);
  }

  forget(node: bigint, lookups: number): void {
    this.mounted.forget(node, lookups);
  }

  async enter(): Promise<NodeEntry> {
    const { mounted } = this;
    // It must not be closed as unused meanwhile.
    mounted.references++;
    try {
      return mounted.nodeEntry(await mounted.vfs.getAttributes(ROOT_ID));
    } finally {
      mounted.references--;
    }
  }

  async close(): Promise<void> {
    await this.mounted.close();
    const { dfs, container } = this.source;
    for (const close of [() => dfs.umount(), () => container.close()]) {
      await close().catch((error: unknown) => log.warn(`closing a container: ${String(error)}`));
    }
  }
}

export function identityOf(container: string, snapshot: bigint | string | undefined): string {
  return snapshot === undefined ? container : `${container}@${snapshot}`;
}

async function openContainer(pool: Pool, name: string, { readOnly, snapshot }: VolumeOptions): Promise<Container> {
  if (readOnly || snapshot !== undefined) return pool.contOpen(name, { mode: 'ro' });
  try {
    return await pool.contOpen(name, { mode: 'rw' });
  } catch (error) {
    if (!isDaosError(error, 'NO_PERM')) throw error;
    log.warn(`no write permission for container ${name}: opening it read-only`);
    return pool.contOpen(name, { mode: 'ro' });
  }
}

async function cachingFor(container: Container): Promise<Caching> {
  const names = (await container.listAttrs()).filter((name) => CACHING_ATTRIBUTES.includes(name));
  const values = names.length > 0 ? await container.getAttrs(names) : [];
  const texts = new Map(names.map((name, i) => [name, Buffer.from(values[i] ?? []).toString()]));
  return cachingOf(texts, (text) => log.warn(text));
}
