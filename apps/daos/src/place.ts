import { DaosError, type Epoch } from '@daos/common';
import { ContextError } from '@daos/control';
import { UsageError, VerbFailure } from '@daos/control/cli';
import { resolveHostPath, type HostPlace } from '@daos/dfs/links';

import { isDaosUri, parseDaosUri, type DaosUri } from './daos_uri.js';

/**
 * What a verb wants from the last component of a path:
 * - `target`: what it leads to, as `stat` and `open` do;
 * - `entry`: a symlink itself unless a slash follows it, as `lstat` does;
 * - `name`: always the name itself, as `unlink`, `rename` and `mkdir` do.
 */
export type PathUse = 'target' | 'entry' | 'name';

/** A place in a container. Every verb gets it from `resolvePlace`. */
export interface Place extends DaosUri {
  /** As the user wrote it. */
  readonly text: string;
  /** How a path of this host has led there; undefined for a URI. */
  readonly host: HostPlace | undefined;
}

/** Outside any container: the path is missing, has no link above it, or is in a file system that cannot store one. */
const NOT_IN_CONTAINER = new Set(['ENOENT', 'ENODATA', 'ENOTSUP']);

/**
 * Resolves `daos://pool/container[/path]`, or a path of this host that is in a mount or below a link to a container. `fileLinks`: a file
 * that is a link stands for its container.
 */
export function resolvePlace(text: string, use: PathUse, { fileLinks = false } = {}): Place {
  if (text === '') throw new UsageError('the path is empty');
  if (isDaosUri(text)) {
    const uri = parseDaosUri(text);
    if (uri.container === '') throw new UsageError(`${text} names a pool but no container; see "daos container list ${uri.pool}"`);
    return { ...uri, text, host: undefined };
  }
  const host = hostPlace(text, followsLast(text, use), fileLinks);
  if (host.via === 'copy') {
    throw new UsageError(
      `${text} is not in a container: ${host.root} has the attribute user.daos but is not empty, so it is a copy of a mount and not a ` +
        `link; write daos://${host.pool}/${host.container}${host.path} for the original`,
    );
  }
  return { pool: host.pool, container: host.container, path: host.path, text, host };
}

function hostPlace(text: string, follow: boolean, fileLinks: boolean): HostPlace {
  try {
    return resolveHostPath(text, { follow, fileLinks });
  } catch (error) {
    if (!NOT_IN_CONTAINER.has((error as NodeJS.ErrnoException).code ?? '')) throw new ContextError(`failed to resolve path ${text}`, error);
    const example = /^[\w:-][\w.:-]*\/[\w.:-]+/.test(text) ? `, as in daos://${text}` : '';
    throw new UsageError(`${JSON.stringify(text)} is not in a container; write daos://POOL/CONTAINER/PATH${example}`, { cause: error });
  }
}

/** Whether a symlink in the last component is followed. */
export function followsLast(text: string, use: PathUse): boolean {
  return use === 'target' || (use === 'entry' && namesDirectory(text));
}

/** The last component as it was written; `.` also for `..`, which likewise names a directory without naming its entry. */
export function lastName(text: string): string {
  const name = text.split('/').findLast((part) => part !== '') ?? '.';
  return name === '..' ? '.' : name;
}

/** Whether the spelling alone requires a directory: it ends with a slash, `.` or `..`. */
export function namesDirectory(text: string): boolean {
  return text.endsWith('/') || lastName(text) === '.';
}

/** The directory and the name that an absolute path consists of. The name is `.` when the path does not end with one. */
export function splitPath(path: string): { readonly folder: string; readonly name: string } {
  const name = lastName(path);
  return { folder: name === '.' ? path : path.slice(0, path.lastIndexOf('/')) || '/', name };
}

/** Appends a name without normalizing: `link/..` is not the directory that holds `link`. */
export function pathBelow(path: string, name: string): string {
  return `${path.replace(/\/+$/, '')}/${name}`;
}

/** Refuses a change through a read-only mount, which a mounted snapshot always is. */
export function requireWritable({ text, host }: Pick<Place, 'text' | 'host'>): void {
  if (!host?.isReadOnly) return;
  const message = `${text}: Read-only file system (EROFS): it is in a ${typeof host.snapshot === 'bigint' ? 'mounted snapshot' : 'read-only mount'}`;
  throw new VerbFailure(new Error(message), null, new ContextError(message, new DaosError('NO_PERM')));
}

/** The snapshot to read in place of the live container. */
export function snapshotOf({ text, host }: Pick<Place, 'text' | 'host'>): Epoch | undefined {
  if (host?.snapshot !== 'unknown') return host?.snapshot;
  throw new Error(`${text}: the dfuse that serves ${host.root} is too old to report whether it shows a snapshot; mount it again`);
}
