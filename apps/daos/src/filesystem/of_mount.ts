import { DaosError, type DerName } from '@daos/common';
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
}

const DER_OF_CODE: Readonly<Record<string, DerName>> = { ENOENT: 'NONEXIST', EACCES: 'NO_PERM', ENOTDIR: 'NOTDIR' };

/** `daos filesystem query`: what a mount has open, and how often it was asked for what. */
export function query(context: VerbContext): Promise<VerbResult> {
  const inode = context.options.inode as bigint | undefined;
  const { resident, ...usage } = ask<Usage & { readonly resident?: boolean }>(context, 'query', inode === undefined ? '' : `.${inode}`);
  const shown = inode === undefined ? [] : [` Inode ${inode} ${resident ? '' : 'not '}resident`];
  context.io.print(`${['DFuse descriptor usage.', ...lines(usage, 0), ...shown].join('\n')}\n`);
  return Promise.resolve({ json: { ...usage, ...(resident === undefined ? {} : { resident }) } });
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

function ask<T>({ args }: VerbContext, what: 'query' | 'evict', more: string): T {
  const path = args[0] ?? '';
  if (path === '') throw new UsageError('the path is empty');
  try {
    const value = fileXattr(encodeByteText(physicalPath(path, true)), `user.dfuse.${what}${more}`);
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
