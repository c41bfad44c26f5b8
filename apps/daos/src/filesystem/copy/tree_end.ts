import { stat } from 'node:fs/promises';
import type { Container, Daos, Pool } from '@daos/client';
import { isDaosError, isUuid } from '@daos/common';
import { dfsContCreate, dfsMount, type Dfs, type DfsContCreateOptions } from '@daos/dfs';
import { physicalPath } from '@daos/dfs/links';
import { encodeByteText } from '@daos/gurt';

import { findSnapshot } from '../../container/at_snapshot.js';
import { isDaosUri, type DaosUri } from '../../daos_uri.js';
import { resolvePlace, type Place } from '../../place.js';
import { connectPool } from '../../session.js';
import { followPath, isDirectoryAt } from '../entries.js';
import { mountOptions } from '../mounts.js';
import { daosErrorOf, errnoError, reasonText } from './copy_error.js';
import { DfsFolder } from './dfs_folder.js';
import type { TreeFolder } from './folder.js';
import { LocalFolder } from './local_folder.js';

/** One end of a copy: a tree and a place in it. */
export interface TreeEnd {
  readonly uri: DaosUri | undefined;
  /** Absolute path in the tree, as byte text. Its last component may be a symlink. */
  readonly path: string;
  /** Follows symlinks at the end of a path. The result need not exist. */
  follow(path: string): Promise<string>;
  /** The folder at a path in the tree. */
  folder(path: string): Promise<TreeFolder>;
  /** Whether a path leads to a folder, through symlinks, too. */
  isFolder(path: string): Promise<boolean>;
  /** UUID of the container that was made for the copy. */
  readonly createdContainer: string | undefined;
  /** What the tree is in; undefined on this host. */
  readonly container: Container | undefined;
  close(): Promise<void>;
}

/**
 * The place of an end that is accessed as a container: a URI, or a path below a link. Undefined for any other path. One in a mount goes
 * through the kernel, so that the copy sees the mount's unwritten data, its permissions and the containers that are linked into it.
 */
export function containerPlaceOf(text: string): Place | undefined {
  try {
    const place = resolvePlace(text, 'entry');
    return place.host?.via === 'mount' ? undefined : place;
  } catch (error) {
    if (text === '' || isDaosUri(text)) throw error;
    // If the path cannot be accessed either, the copy reports that.
    return undefined;
  }
}

/** A path on this host. */
export function localEnd(text: string): TreeEnd {
  return {
    uri: undefined,
    path: physicalPath(text, false),
    follow: async (path) => physicalPath(path, true),
    folder: async (path) => {
      if (!(await stat(encodeByteText(path))).isDirectory()) throw errnoError('ENOTDIR');
      return LocalFolder.at(path);
    },
    isFolder: (path) =>
      stat(encodeByteText(path)).then(
        (found) => found.isDirectory(),
        () => false,
      ),
    createdContainer: undefined,
    container: undefined,
    close: () => Promise.resolve(),
  };
}

/** Failure to open an end, told in two lines as DAOS does. */
export class ConnectError extends Error {
  override readonly name = 'ConnectError';
  constructor(
    readonly what: string,
    cause: unknown,
  ) {
    super(`${what}: ${reasonText(daosErrorOf(cause))}`, { cause });
  }
}

export interface DaosEndOptions {
  readonly role: 'source' | 'destination';
  readonly signal: AbortSignal;
  /** As a source: the snapshot to read. */
  readonly snap?: string | undefined;
  /** As a target: a container that is missing is made when it is named by a label. */
  readonly mayCreate: boolean;
  /** What a container that is made is like. */
  readonly model?: () => Promise<DfsContCreateOptions>;
}

/** A place in a container. */
export async function daosEnd(daos: Daos, uri: Place, options: DaosEndOptions): Promise<TreeEnd> {
  const { role, signal } = options;
  const mode = modeOf(role);
  const pool = await step(`failed to connect to ${role} pool`, () => connectPool(daos, uri.pool, mode, signal));
  let container: Container | undefined;
  try {
    const opened = await step(`failed to open ${role} container`, () => openContainer(pool, uri, options));
    container = opened.container;
    const open = container;
    const at = options.snap === undefined ? {} : { snapshot: await findSnapshot(open, options.snap, signal) };
    const mount = await step(`dfs_mount on ${role} failed`, () => dfsMount(open, { ...mountOptions(uri, mode), ...at }));
    return new ContainerEnd(uri, pool, open, mount, opened.created);
  } catch (error) {
    await container?.close();
    await pool.close();
    throw error;
  }
}

async function openContainer(
  pool: Pool,
  { pool: poolId, container: id }: DaosUri,
  { role, signal, mayCreate, model }: DaosEndOptions,
): Promise<{ container: Container; created: string | undefined }> {
  const mode = modeOf(role);
  try {
    return { container: await pool.contOpen(id, { mode, signal }), created: undefined };
  } catch (error) {
    if (role === 'source' || isUuid(id) || !isDaosError(error, 'NONEXIST')) throw error;
    if (!mayCreate) throw new ConnectError(`no container "${id}"; "daos container create ${poolId} ${id} --type POSIX" creates it`, error);
    const created = await dfsContCreate(pool, { ...(await model?.()), label: id });
    return { container: await pool.contOpen(created, { mode, signal }), created };
  }
}

function modeOf(role: DaosEndOptions['role']): 'ro' | 'rw' {
  return role === 'source' ? 'ro' : 'rw';
}

async function step<T>(what: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof ConnectError ? error : new ConnectError(what, error);
  }
}

class ContainerEnd implements TreeEnd {
  constructor(
    readonly uri: DaosUri,
    private readonly pool: Pool,
    readonly container: Container,
    private readonly mount: Dfs,
    readonly createdContainer: string | undefined,
  ) {}

  get path(): string {
    return this.uri.path;
  }

  follow(path: string): Promise<string> {
    return followPath(this.mount, path);
  }

  async folder(path: string): Promise<TreeFolder> {
    return new DfsFolder(this.mount, await this.mount.directory(encodeByteText(path)), path);
  }

  isFolder(path: string): Promise<boolean> {
    return isDirectoryAt(this.mount, path);
  }

  async close(): Promise<void> {
    await this.mount.umount();
    await this.container.close();
    await this.pool.close();
  }
}
