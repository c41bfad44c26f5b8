import { DaosError, isDaosError, type DerName } from '@daos/common';
import { ContextError } from '@daos/control';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { physicalPath } from '@daos/dfs/links';
import { encodeByteText } from '@daos/gurt';
import { fileXattr } from '@daos/native';

/** What a mount says of itself; dfuse answers it as an extended attribute. */
interface Usage {
  readonly inodes: number;
  readonly open_files: number;
  readonly pools: number;
  readonly containers: number;
  readonly discarded_changes?: number;
}

/** Buffered changes of one kind to one file that the mount could not store. */
interface Discarded {
  readonly time: string;
  readonly container: string;
  readonly error: string;
  readonly count: number;
}

const DER_OF_CODE: Readonly<Record<string, DerName>> = { ENOENT: 'NONEXIST', EACCES: 'NO_PERM', ENOTDIR: 'NOTDIR' };

/** `daos filesystem query`: what a mount has open, how often it was asked for what, and which changes it has discarded. */
export function query(context: VerbContext): Promise<VerbResult> {
  const inode = context.options.inode as bigint | undefined;
  const { resident, ...usage } = ask<Usage & { readonly resident?: boolean }>(context, 'query', inode === undefined ? '' : `.${inode}`);
  const shown = inode === undefined ? [] : [` Inode ${inode} ${resident ? '' : 'not '}resident`];
  const discarded = usage.discarded_changes === undefined ? undefined : discardedIn(context);
  if (discarded) shown.push(`Discarded changes: ${usage.discarded_changes}`);
  for (const { time, container, error, count } of discarded ?? []) shown.push(` ${time} ${container}: ${count} x ${JSON.stringify(error)}`);
  context.io.print(`${['DFuse descriptor usage.', ...lines(usage, 0), ...shown].join('\n')}\n`);
  return Promise.resolve({ json: { ...usage, ...(resident === undefined ? {} : { resident }), ...(discarded && { discarded }) } });
}

/** Only root and the user of the mount may list them. */
function discardedIn(context: VerbContext): Discarded[] {
  const all: Discarded[] = [];
  try {
    for (let page; (page = ask<Discarded[]>(context, 'query', `.${all.length}`, 'losses')).length > 0;) all.push(...page);
  } catch (error) {
    if (!(error instanceof ContextError && isDaosError(error.cause, 'NO_PERM'))) throw error;
  }
  return all;
}

/** `daos filesystem evict`: the kernel forgets a file, or all that is in the root. */
export function evict(context: VerbContext): Promise<VerbResult> {
  const { inode, ...usage } = ask<Usage & { readonly inode: string }>(context, 'evict', '');
  context.io.print(`${['DFuse descriptor usage.', ` Evicted inode: ${inode}`, ...lines(usage, 3)].join('\n')}\n`);
  return Promise.resolve({ json: { ...usage, inode: BigInt(inode) } });
}

function lines({ pools, containers, inodes, open_files }: Usage, indent: number): string[] {
  const rows = { Pools: pools, Containers: containers, Inodes: inodes, 'Open files': open_files };
  return Object.entries(rows).map(([name, count]) => `${name.padStart(11 + indent)}: ${count}`);
}

function ask<T>({ args }: VerbContext, what: 'query' | 'evict', more: string, name: string = what): T {
  const path = args[0] ?? '';
  if (path === '') throw new UsageError('the path is empty');
  try {
    const value = fileXattr(encodeByteText(physicalPath(path, true)), `user.dfuse.${name}${more}`);
    if (value) return JSON.parse(Buffer.from(value).toString()) as T;
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    const der = DER_OF_CODE[code];
    if (der) throw new ContextError(`failed to ${what} ${path}`, new DaosError(der, (error as Error).message, { cause: error }));
    if (code !== 'EOPNOTSUPP') throw error;
  }
  // as DAOS, whose number scripts know
  throw new ContextError(`failed to ${what} ${path}`, new DaosError('MISC', 'it is not in a dfuse mount'));
}
