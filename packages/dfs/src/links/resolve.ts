import { isUuid, type Epoch } from '@daos/common';

import { DfsError } from '../error.js';
import { isId } from './container_link.js';
import { linkAt, noLink, onHost, resolveHostPath } from './host_path.js';

const SCHEME = 'daos://';

export interface DunsResolveOptions {
  /** Takes `/pool/container[/path]`, too, with UUIDs only. */
  readonly noPrefix?: boolean;
  /** Looks at the path alone, not at the folders above it. */
  readonly noReverseLookup?: boolean;
  /** Takes only paths that name pool and container themselves. */
  readonly noCheckPath?: boolean;
}

/** What a path leads to. */
export interface DunsPath {
  readonly pool: string;
  /** Undefined when the path ends with the pool. */
  readonly container: string | undefined;
  /** In the container, from its root on. */
  readonly path: string;
  /** Layout type, when a link told it. */
  readonly type?: string;
  /** Set when the path is in a read-only mount. */
  readonly readOnly?: true;
  /** Set when the path is in a mounted snapshot. */
  readonly snapshot?: Epoch;
}

/**
 * Finds the container that a path leads into: `daos://pool[/container[/path]]`, or a path of this host at or below a link or mount.
 * ENODATA where no link is on the way, ENOENT for a missing or empty path, ENOTSUP where the file system keeps no such attributes, EINVAL for a
 * malformed link. It asks the file system, synchronously: a process must not call it for a mount that it serves itself.
 */
export function dunsResolvePath(path: string, options: DunsResolveOptions = {}): DunsPath {
  if (path.startsWith(SCHEME)) return named(path.slice(SCHEME.length), path, isId);
  // ROMIO removes only `daos:` from a file name, which leaves two slashes.
  const unrooted = path.replace(/^\/+/, '');
  if (options.noPrefix && unrooted !== path && isUuid(unrooted.split('/')[0] ?? '')) return named(unrooted, path, isUuid);
  if (options.noCheckPath) throw new DfsError('EINVAL', 'duns_resolve_path', path, 'expected daos://pool/container[/path]');
  if (options.noReverseLookup) return linkedExactly(path);
  const { type, pool, container, path: inside, isReadOnly, snapshot } = resolveHostPath(path, { follow: true, fileLinks: true });
  return { type, pool, container, path: inside, ...(isReadOnly && { readOnly: true }), ...(typeof snapshot === 'bigint' && { snapshot }) };
}

function named(text: string, path: string, isValid: (id: string) => boolean): DunsPath {
  const [pool = '', container = '', ...rest] = text.split('/');
  if (!isValid(pool) || (container !== '' && !isValid(container))) {
    throw new DfsError('EINVAL', 'duns_resolve_path', path, 'expected daos://pool/container[/path] with labels or UUIDs');
  }
  return { pool, container: container || undefined, path: `/${rest.filter((part) => part !== '').join('/')}` };
}

function linkedExactly(path: string): DunsPath {
  const link = onHost(path, () => linkAt(path.replace(/(?<=[^/])\/+$/, '')));
  if (!link) throw noLink(path);
  return { ...link, path: '/' };
}
