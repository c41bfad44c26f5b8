import { decodeGlobalHandle, f, messageCodec } from '@daos/cart';
import type { Container, Daos, Pool } from '@daos/client';

import type { Dfs } from '../dfs.js';
import { dfsCall, isDfsError, unless, unlessDer } from '../error.js';
import { dfsFromGlobal, dfsToGlobal } from './global_handle.js';
import { dfsContCreate, dfsMount, whileFormatted, type DfsContCreateOptions, type DfsMountOptions } from '../mount.js';

const MAGIC = 0xda05_df53;
/** How often a mount waits for another client that is still formatting the container: 4 s in all. */
const FORMAT_WAITS_MAX = 12;

const codec = messageCodec({ magic: f.u32, pool: f.bytes, container: f.bytes, mount: f.bytes });

export interface DfsConnectOptions extends DfsMountOptions {
  /** Creates the container, with these settings, if it does not exist. Any number of clients may do so at once. */
  readonly create?: Omit<DfsContCreateOptions, 'label'>;
}

/** A mount together with its pool and container handles. */
export class DfsConnection {
  constructor(
    readonly pool: Pool,
    readonly dfs: Dfs,
  ) {}

  /** All three handles as bytes, for `dfsConnectionFromGlobal` in another process. */
  toGlobal(): Uint8Array {
    return codec.encode({
      magic: MAGIC,
      pool: this.pool.toGlobal(),
      container: this.dfs.container.toGlobal({ selfContained: true }),
      mount: dfsToGlobal(this.dfs),
    });
  }

  /** Unmounts, and closes the container and the pool. */
  async close(): Promise<void> {
    await using _ = this.pool;
    await this.dfs.umount();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Connects to a pool, opens a container and mounts it; for reading and writing unless `mode` or `snapshot` say otherwise. */
export function dfsConnect(daos: Daos, poolName: string, label: string, options: DfsConnectOptions = {}): Promise<DfsConnection> {
  const { create, mode = options.snapshot === undefined ? 'rw' : 'ro' } = options;
  return dfsCall('dfs_connect', label, async () =>
    connection(await daos.poolConnect(poolName, { mode: create ? 'rw' : mode }), async (pool) => {
      if (!create) return dfsMount(await pool.contOpen(label, { mode }), options);
      const container = await openOrCreate(pool, { ...create, label }, mode);
      return whileFormatted(FORMAT_WAITS_MAX, isUnformatted, () => dfsMount(container, options));
    }),
  );
}

/** Imports the result of `DfsConnection.toGlobal` without an RPC. It works until the exporter closes its connection. */
export function dfsConnectionFromGlobal(
  daos: Daos,
  bytes: Uint8Array,
  options: { readonly mode?: 'ro' | 'rw' } = {},
): Promise<DfsConnection> {
  return dfsCall('dfs_global2local_all', '/', async () => {
    const found = decodeGlobalHandle(codec, MAGIC, bytes, 'connection');
    return connection(daos.poolFromGlobal(found.pool), async (pool) =>
      dfsFromGlobal(await pool.contFromGlobal(found.container), found.mount, options),
    );
  });
}

async function connection(pool: Pool, mount: (pool: Pool) => Promise<Dfs>): Promise<DfsConnection> {
  try {
    return new DfsConnection(pool, await mount(pool));
  } catch (error) {
    await pool.close().catch(() => undefined);
    throw error;
  }
}

async function openOrCreate(pool: Pool, create: DfsContCreateOptions & { label: string }, mode: 'ro' | 'rw'): Promise<Container> {
  const existing = await unlessDer('NONEXIST', pool.contOpen(create.label, { mode }));
  if (existing) return existing;
  await unless(['EEXIST'], dfsContCreate(pool, create));
  return pool.contOpen(create.label, { mode });
}

/** Until its creator has finished, a container lacks its root objects (EIO), then its superblock or root directory (ENOENT). */
function isUnformatted(error: unknown): boolean {
  return isDfsError(error, 'EIO', 'ENOENT');
}
