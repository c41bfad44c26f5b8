import { mkdirSync, rmdirSync, statSync, unlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

import type { Container, Pool } from '@daos/client';
import type { Uuid } from '@daos/common';
import { encodeByteText } from '@daos/gurt';
import { fileXattr, setFileXattr, userNames } from '@daos/native';

import { DfsError, dfsCall } from '../error.js';
import { dfsContCreate, type DfsContCreateOptions } from '../mount.js';
import { encodeContainerLink, LINK_XATTR } from './container_link.js';
import { onHost } from './host_path.js';
import { dunsResolvePath } from './resolve.js';

/** Asked of a folder in a mount: who runs the program that serves it, as `{"uid":...}`. */
export const MOUNT_USER_XATTR = 'user.dfuse.user';

/** Layout types that a link may lead to. Files stand for all but `POSIX`. */
const TYPES = new Set(['POSIX', 'HDF5', 'PYTHON', 'SPARK', 'DATABASE', 'ROOT', 'SEISMIC', 'METEO']);

/**
 * Creates a POSIX container, and a folder of this host that leads to it. EEXIST when the path is taken; a failure leaves neither.
 * For `daos://pool/label` only the container is made.
 */
export async function dunsCreatePath(pool: Pool, path: string, options: DfsContCreateOptions = {}): Promise<Uuid> {
  if (path.startsWith('daos://')) {
    const { container } = dunsResolvePath(path);
    return dfsContCreate(pool, { ...options, ...(container === undefined ? {} : { label: container }) });
  }
  return dunsCreateLinked(pool, path, 'POSIX', () => dfsContCreate(pool, options));
}

/** As `dunsCreatePath`, for a container of any type that `create` makes. */
export async function dunsCreateLinked(pool: Pool, path: string, type: string, create: () => Promise<Uuid>): Promise<Uuid> {
  return withLink('duns_create_path', path, type, async () => {
    const uuid = await create();
    try {
      await setLink(pool, uuid, path, type);
      return uuid;
    } catch (error) {
      await pool.contDestroy(uuid, { force: true });
      throw error;
    }
  });
}

/** Makes a path that leads to a container which exists. EEXIST when the path is taken. */
export async function dunsLinkCont(pool: Pool, container: Container, path: string): Promise<void> {
  const { layoutType } = await dfsCall('duns_link_cont', path, () => container.query());
  await withLink('duns_link_cont', path, layoutType, () => setLink(pool, container.uuid, path, layoutType));
}

/** Removes a link and destroys its container with all that is in it. */
export async function dunsDestroyPath(pool: Pool, path: string): Promise<void> {
  const { container } = dunsResolvePath(path, { noReverseLookup: true });
  if (container === undefined) throw new DfsError('EINVAL', 'duns_destroy_path', path, 'no container specified');
  if (!path.startsWith('daos://')) dunsRemoveLink(path);
  await dfsCall('duns_destroy_path', path, () => pool.contDestroy(container, { force: true }));
}

/** Removes the folder or file that is a link, not the container. ENOTEMPTY when other files stand in it. */
export function dunsRemoveLink(path: string): void {
  const bytes = encodeByteText(path);
  onHost(path, () => (statSync(bytes).isDirectory() ? rmdirSync(bytes) : unlinkSync(bytes)));
}

/** Makes the folder or file for a link, and takes it back when `work` fails. */
async function withLink<T>(syscall: string, path: string, type: string, work: () => Promise<T>): Promise<T> {
  if (!TYPES.has(type)) throw new DfsError('EINVAL', syscall, path, `cannot link a path to a container of type ${type}`);
  const bytes = encodeByteText(path);
  onHost(path, () => (type === 'POSIX' ? mkdirSync(bytes, { mode: 0o775 }) : writeFileSync(bytes, '', { flag: 'wx', mode: 0o644 })));
  try {
    return await work();
  } catch (error) {
    dunsRemoveLink(path);
    throw error;
  }
}

async function setLink(pool: Pool, uuid: Uuid, path: string, type: string): Promise<void> {
  await admitMount(pool, uuid, path);
  onHost(path, () => setFileXattr(encodeByteText(path), LINK_XATTR, encodeContainerLink({ type, pool: pool.uuid, container: uuid })));
}

/** A link in a mount is entered by who runs the mount: that user gets access. */
async function admitMount(pool: Pool, uuid: Uuid, path: string): Promise<void> {
  const answer = mountUser(dirname(path));
  if (answer === undefined || answer === process.geteuid?.()) return;
  const { user } = await userNames(answer, answer);
  if (user === undefined) return;
  await using container = await pool.contOpen(uuid, { mode: 'rw' });
  await container.updateAcl([`A::${user}@:rwt`]);
}

function mountUser(folder: string): number | undefined {
  try {
    const value = fileXattr(encodeByteText(folder), MOUNT_USER_XATTR);
    return value && (JSON.parse(Buffer.from(value).toString()) as { uid: number }).uid;
  } catch {
    return undefined;
  }
}
