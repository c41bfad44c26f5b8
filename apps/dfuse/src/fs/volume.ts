import type { Container, Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import { dfsMount } from '@daos/dfs';
import { getLogger } from '@daos/gurt';

import type { NodeEntry } from '../protocol/reply.js';
import type { Handler } from '../protocol/session.js';
import { AttributeRequests } from './attributes.js';
import { CACHING_ATTRIBUTES, CACHING_OFF, cachingOf, type Caching } from './caching.js';
import { DataRequests } from './content/data.js';
import { FolderRequests } from './folders.js';
import { fenced } from './locks/fence.js';
import { LockRequests } from './locks/requests.js';
import { Mounted, type MountPlace, type MountSource } from './mounted.js';
import { NameRequests } from './names.js';
import { orUnknown } from './nodes/nodes.js';

const log = getLogger('dfuse');

/** How containers are opened. */
export interface VolumeOptions {
  readonly readOnly: boolean;
  readonly isMultiUser: boolean;
  readonly caches: boolean;
  readonly writesBack: boolean;
  /** Large writes and streams may be answered before they are stored. */
  readonly writesBehind: boolean;
  /** A write from any place in a program's memory is one request. */
  readonly takesAnyTransfer: boolean;
  /** Locks hold among all mounts of the container. */
  readonly sharesLocks: boolean;
  /** Epoch of a snapshot to show in place of the present. */
  readonly snapshot?: bigint | undefined;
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
  close(): Promise<void>;
}

/** An open container. */
export class Volume implements Part {
  readonly mounted: Mounted;
  /** What it was opened by, and what else leads to it. */
  readonly keys = new Set<string>();
  private readonly handlers: ReadonlyMap<number, Handler>;

  private constructor(private readonly source: MountSource) {
    const mounted = (this.mounted = new Mounted(source));
    const requests = [
      new NameRequests(mounted),
      new DataRequests(mounted),
      new FolderRequests({
        listed: (node) => mounted.nodes.folder(node),
        lookup: (node, name) => orUnknown(mounted.nodes.lookup(node, name)),
        identify: (node, name) => mounted.nodes.identify(node, name),
        justSeen: (node, name) => mounted.nodes.justSeen(node, name),
        dotsOf: (id) => {
          const { ino, parent } = mounted.nodes.get(id);
          return [ino, parent?.ino ?? ino];
        },
        validityOf: (stat) => mounted.nodes.validityOf(stat),
        forget: (node) => source.surroundings.forget(node, 1),
      }),
      new AttributeRequests(mounted),
      new LockRequests(mounted),
    ];
    const handlers = requests.flatMap((group): [number, Handler][] => group.handlers());
    this.handlers = new Map(handlers.map(([opcode, handler]) => [opcode, fenced(mounted, opcode, handler)]));
  }

  /** Opens a container. One that may only be read is opened so. */
  static async open(place: MountPlace, name: string, options: VolumeOptions): Promise<Volume> {
    const container = await openContainer(place.pool, name, options);
    try {
      const { snapshot, isMultiUser, writesBack, writesBehind, takesAnyTransfer, sharesLocks } = options;
      const dfs = await dfsMount(container, snapshot === undefined ? { posix: true } : { snapshot });
      const caching = options.caches ? await cachingFor(container) : CACHING_OFF;
      const number = place.numberOf(container.uuid);
      return new Volume({
        ...place,
        number,
        container,
        dfs,
        snapshot,
        caching,
        isMultiUser,
        writesBack,
        writesBehind,
        takesAnyTransfer,
        sharesLocks,
      });
    } catch (error) {
      await container.close().catch(() => undefined);
      throw error;
    }
  }

  get number(): number {
    return this.source.number;
  }

  get uuid(): string {
    return this.source.container.uuid;
  }

  get isUsed(): boolean {
    return this.mounted.nodes.table.isUsed;
  }

  get isWritable(): boolean {
    return this.source.dfs.writable;
  }

  handlerOf(opcode: number): Handler | undefined {
    return this.handlers.get(opcode);
  }

  forget(node: bigint, lookups: number): void {
    this.mounted.nodes.table.forget(node, lookups);
  }

  async enter(): Promise<NodeEntry> {
    const { root } = this.mounted.nodes.table;
    root.lookups++;
    try {
      const { nodes } = this.mounted;
      const look = nodes.recent.begin();
      root.lastStat = await nodes.stat(root);
      nodes.recent.found(root, root.lastStat, look);
      return { node: root.id, ino: root.ino, stat: root.lastStat };
    } catch (error) {
      root.lookups--;
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.mounted.end();
    const { dfs, container } = this.source;
    for (const close of [() => dfs.umount(), () => container.close()]) {
      await close().catch((error: unknown) => log.warn(`closing a container: ${String(error)}`));
    }
  }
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
