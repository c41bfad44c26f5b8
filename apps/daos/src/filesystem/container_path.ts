import { ContextError } from '@daos/control';
import { UsageError, type VerbContext } from '@daos/control/cli';
import { ERRNO, isDfsError, type ErrnoName } from '@daos/dfs';

import { isDaosUri } from '../daos_uri.js';
import { resolvePlace, type PathUse, type Place } from '../place.js';
import { containerTarget } from '../session.js';
import { explanationOf } from './explanation.js';

/**
 * The entry that a verb of DAOS is about: `POOL CONT --dfs-path PATH`, `--path daos://pool/cont[/path]`, or, as the other
 * verbs take it, `daos://pool/cont/path`.
 */
export function entryPlace(context: VerbContext, use: PathUse): Place {
  const { dfsPath, dfsPrefix, path } = context.options;
  const place = containerPlace(context, use);
  if (typeof dfsPath !== 'string') {
    if (path === undefined && !isSinglePath(context)) {
      throw new UsageError('If not using --path, --dfs-path must be specified along with pool/container IDs');
    }
    return place;
  }
  if (!dfsPath.startsWith('/')) throw new UsageError(`--dfs-path ${dfsPath} must start with "/"`);
  const inside = withoutPrefix(dfsPath, typeof dfsPrefix === 'string' ? dfsPrefix : '');
  return { ...place, text: dfsPath, path: inside.replace(/\/+$/, '') || '/' };
}

/** The container that a verb of DAOS is about. */
export function containerPlace(context: VerbContext, use: PathUse = 'target'): Place {
  const { path } = context.options;
  if (isSinglePath(context)) return resolvePlace(context.args[0] ?? '', use);
  if (typeof path === 'string') return resolvePlace(path, use);
  const { pool, container } = containerTarget(context);
  return resolvePlace(`daos://${pool}/${container}`, use);
}

/** Whether the first argument is a path; a pool's label contains no slash. */
function isSinglePath({ args: [first = ''] }: VerbContext): boolean {
  return isDaosUri(first) || first.includes('/');
}

function withoutPrefix(path: string, prefix: string): string {
  const start = prefix.replace(/\/+$/, '');
  if (start === '') return path;
  if (path !== start && !path.startsWith(`${start}/`))
    throw new UsageError(`--dfs-path ${path} does not begin with --dfs-prefix ${prefix}`);
  return path.slice(start.length) || '/';
}

const ERRNO_TEXT: Partial<Record<ErrnoName, string>> = {
  ENOENT: 'No such file or directory',
  EEXIST: 'File exists',
  EINVAL: 'Invalid argument',
  EPERM: 'Operation not permitted',
  EACCES: 'Permission denied',
  ENOTSUP: 'Operation not supported',
  ENOTDIR: 'Not a directory',
  ENOSPC: 'No space left on device',
  EDQUOT: 'Disk quota exceeded',
  EBUSY: 'Device or resource busy',
  EIO: 'Input/output error',
};

export function errnoText(code: ErrnoName): string {
  return ERRNO_TEXT[code] ?? code;
}

/** `get-attr failed: errno 2 (No such file or directory)`, as DAOS says it. */
export function errnoFailure(what: string, error: unknown): Error {
  if (!isDfsError(error)) return new ContextError(what, error);
  const parts = [
    what,
    `errno ${ERRNO[error.code]} (${errnoText(error.code)})`,
    explanationOf(error) ?? (error.cause === undefined && error.detail),
  ];
  return new Error(parts.filter(Boolean).join(': '), { cause: error });
}
