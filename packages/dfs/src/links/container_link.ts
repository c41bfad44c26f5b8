import { isLabel, isUuid } from '@daos/common';

import type { DfsDirectory } from '../handles/directory.js';
import { entryFetchXattr } from '../entry.js';
import { DfsError, dfsCall } from '../error.js';

/** The extended attribute by which a folder or file of any file system leads to a container. */
export const LINK_XATTR = 'user.daos';

/** Longest value that DAOS takes, its closing zero among it. */
const LINK_BYTES_MAX = 170;
const LINK = /^DAOS\.([A-Za-z0-9_]+):\/\/([^/]+)\/([^/]+)\/?$/;

/** What such an attribute says. */
export interface ContainerLink {
  /** Layout type of the container, as `POSIX`. */
  readonly type: string;
  /** UUIDs; old links may have labels. */
  readonly pool: string;
  readonly container: string;
}

/** The value of the attribute. */
export function encodeContainerLink({ type, pool, container }: ContainerLink): Buffer {
  return Buffer.from(`DAOS.${type}://${pool}/${container}\0`);
}

/** Reads the value of the attribute of `path`. EINVAL when it is no link. */
export function decodeContainerLink(value: Uint8Array, path: string): ContainerLink {
  const text = Buffer.from(value).toString().replace(/\0$/, '');
  const [, type, pool, container] = (value.length <= LINK_BYTES_MAX && LINK.exec(text)) || [];
  if (type === undefined || !isId(pool) || !isId(container)) {
    throw new DfsError(
      'EINVAL',
      'duns_parse_attr',
      path,
      `${LINK_XATTR} is ${JSON.stringify(text.slice(0, LINK_BYTES_MAX))}, which is not a container link`,
    );
  }
  return { type, pool, container };
}

export function isId(text: string | undefined): text is string {
  return text !== undefined && (isUuid(text) || isLabel(text));
}

/**
 * The link that a subdirectory carries; undefined when it has none or a malformed one. One round trip unless it has the attribute. A link
 * is an empty directory: one with entries is a copy of a mount's root that took the attribute along. It loses the attribute
 * here, or else it would turn into a link to the original once its files are removed.
 */
export async function fetchContainerLink(folder: DfsDirectory, name: Buffer): Promise<ContainerLink | undefined> {
  const { path } = folder;
  const value = await dfsCall('lookup', path, () => entryFetchXattr(folder.object, name, LINK_XATTR));
  if (!value) return undefined;
  const directory = await folder.lookup(name);
  if ('readdir' in directory && !(await isEmptyDirectory(directory))) {
    // A read-only mount cannot remove it, and a lookup must not fail for that.
    await directory.xattrs.remove(LINK_XATTR).catch(() => undefined);
    return undefined;
  }
  try {
    return decodeContainerLink(value, path);
  } catch {
    return undefined;
  }
}

export async function isEmptyDirectory(directory: DfsDirectory): Promise<boolean> {
  for await (const _ of directory.readdir()) return false;
  return true;
}
