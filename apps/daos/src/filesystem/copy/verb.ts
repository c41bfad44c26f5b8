import { ContextError } from '@daos/control';
import { InterruptedError, UsageError, VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';

import { isDaosUri } from '../../daos_uri.js';
import { lastName, pathBelow } from '../../place.js';
import { counted } from '../counted.js';
import { CopyError, daosErrorOf, reasonText } from './copy_error.js';
import { runCopy, type CopyReport, type CopyRequest } from './run_copy.js';
import { ConnectError, containerPlaceOf, localEnd } from './tree_end.js';

/** `daos filesystem copy`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const src = String(context.options.src);
  const dst = String(context.options.dst);
  const propsFile = context.options.preserveProps as string | undefined;
  if (propsFile !== undefined) checkPropsFile(propsFile, src, dst);
  if (src === '-' || dst === '-') return (await import('../stream.js')).copyStream(context, src, dst);
  const failed = (error: unknown): never => {
    if (error instanceof ContextError && propsFile !== undefined) throw error;
    if (context.options.snap !== undefined && !(error instanceof CopyError || error instanceof ConnectError)) throw error;
    const status = daosErrorOf(error);
    if (error instanceof CopyError || error instanceof ConnectError) context.io.error(error.message);
    context.io.error(`fs copy failed${error instanceof ConnectError ? ' to connect' : ''}: ${reasonText(status)}`);
    throw new ContextError(`failed to copy ${src} -> ${dst}`, status);
  };
  return copyAndReport(context, [src], dst, { preserved: 'mode', isRecursive: true, mayCreate: true, propsFile, failed });
}

function checkPropsFile(propsFile: string, src: string, dst: string): void {
  if ([propsFile, src, dst].includes('-')) throw new UsageError('--preserve-props cannot be used with standard input or output');
  if (!containerPlaceOf(src) && !containerPlaceOf(dst)) {
    throw new UsageError('--preserve-props needs a source or target of the form daos://POOL/CONTAINER');
  }
}

/** Copies for `put` and `get`: a failure to begin is one line, and no container is made. */
export function transfer(context: VerbContext, sources: readonly string[], dst: string): Promise<VerbResult> {
  const failed = (error: unknown): never => {
    if (!(error instanceof CopyError || error instanceof ConnectError)) throw error;
    const text = transferFailure(error, sources, dst);
    throw new VerbFailure(new Error(text), null, new ContextError(text, daosErrorOf(error)));
  };
  const isRecursive = context.options.recursive === true || context.options.R === true;
  return copyAndReport(context, sources, dst, { preserved: 'nothing', isRecursive, mayCreate: false, failed });
}

function transferFailure(error: Error, sources: readonly string[], dst: string): string {
  if (!(error instanceof CopyError) || error.status.der !== 'NONEXIST') return error.message;
  const missing = sources.find((source) => pathIn(source) === error.path);
  if (missing !== undefined) return `${missing}: no such file or directory`;
  return `${dst}: the directory ${error.path} does not exist; "${isDaosUri(dst) ? 'daos filesystem ' : ''}mkdir -p" creates it`;
}

/** The path behind what the user named, on this host or in its container. */
function pathIn(text: string): string {
  return (containerPlaceOf(text) ?? localEnd(text)).path;
}

/** `preserved` applies without `--preserve`. */
interface CopyStyle extends Pick<CopyRequest, 'preserved' | 'isRecursive' | 'mayCreate' | 'propsFile'> {
  /** Tells that a copy could not begin. */
  readonly failed: (error: unknown) => never;
}

/** Copies and tells what is at the target afterwards. Fails at the end when anything is missing there. */
async function copyAndReport(
  context: VerbContext,
  sources: readonly string[],
  dst: string,
  { failed, ...style }: CopyStyle,
): Promise<VerbResult> {
  const ignoreUnsupported = context.options.ignoreUnsupported === true;
  const request: CopyRequest = {
    ...style,
    sources,
    dst,
    ignoreUnsupported,
    ...(context.options.preserve === true && { preserved: 'all' }),
  };
  const report = await runCopy(context, request).catch((error: unknown) => {
    if (error instanceof InterruptedError) throw error;
    return failed(error);
  });
  const { stats, failure, target } = report;
  const isAny = stats.directories + stats.files + stats.links > 0;
  if (!failure || isAny) {
    const where = `${target.uri ? 'DAOS' : 'POSIX'}: ${copiedTo(report, sources, dst)}`;
    context.io.print(
      `${failure ? `Copied to ${where}, but not all` : `Successfully copied to ${where}`}\n    Directories: ${stats.directories}\n` +
        `    Files:       ${stats.files}\n    Links:       ${stats.links}\n`,
    );
  }
  if (target.createdContainer !== undefined) context.io.print(`Successfully created container ${target.createdContainer}\n`);
  if (stats.vanished > 0) context.io.notice(`${counted(stats.vanished, 'entry', 'entries')} of the source vanished before being copied`);
  if (stats.ownersLost > 0)
    context.io.notice(`not permitted to preserve the owner or group of ${counted(stats.ownersLost, 'entry', 'entries')}`);
  const json = reportJson(report);
  if (failure) {
    const which = stats.failed === 1 && !isAny ? '' : ` for ${counted(stats.failed, 'entry', 'entries')}, named above`;
    context.io.error(`fs copy failed${which}: ${reasonText(failure.status)}`);
    throw new VerbFailure(new ContextError(`failed to copy ${sources.join(' ')} -> ${dst}`, failure.status), isAny ? json : null);
  }
  if (stats.unsupported > 0 && !ignoreUnsupported) {
    throw new Error(
      `${counted(stats.unsupported, 'unsupported feature', 'unsupported features')} not copied; --ignore-unsupported accepts that`,
    );
  }
  return { json };
}

/** What the copy is called: a folder that was there has it inside. */
function copiedTo({ isInside }: CopyReport, sources: readonly string[], dst: string): string {
  return isInside && sources.length === 1 ? pathBelow(dst, lastName(sources[0] ?? '')) : dst;
}

function reportJson({ source, target, stats }: CopyReport): unknown {
  return {
    src_pool: source.uri?.pool ?? '',
    src_cont: source.uri?.container ?? '',
    dst_pool: target.uri?.pool ?? '',
    dst_cont: target.uri?.container ?? '',
    copy_stats: {
      num_dirs: stats.directories,
      num_files: stats.files,
      num_links: stats.links,
      ...(stats.failed > 0 && { num_failed: stats.failed }),
      ...(stats.vanished > 0 && { num_vanished: stats.vanished }),
    },
  };
}
