import type { Progress, Totals } from '@daos/archive/internal';
import type { Container } from '@daos/client';
import { ContextError, formatBytes } from '@daos/control';
import { InterruptedError, UsageError, type VerbContext } from '@daos/control/cli';

import type { ReadProgress } from '../../archive/archive_file.js';

/** A rate over less time is meaningless. */
const RATE_SECONDS_MIN = 1;

/** `120 objects, 654 MB`, with `, 84 MB/s` when the time is given. */
export function totalsText({ objects, bytes }: Readonly<Totals>, seconds = 0): string {
  return `${objects} ${objects === 1 ? 'object' : 'objects'}, ${formatBytes(bytes)}${rateText(bytes, seconds)}`;
}

/** `654 MB of 2.1 GB, 84 MB/s`. */
export function readText({ bytes, totalBytes }: ReadProgress, seconds: number): string {
  return `${formatBytes(bytes)}${totalBytes === undefined ? '' : ` of ${formatBytes(totalBytes)}`}${rateText(bytes, seconds)}`;
}

/** A rejection handler that names what failed, or says what an interruption has left. */
export function failOrInterrupt(context: VerbContext, failure: string, interruption: string): (error: unknown) => never {
  return (error) => {
    if (context.signal.aborted) throw new InterruptedError(interruption);
    throw error instanceof UsageError ? error : new ContextError(failure, error);
  };
}

/** `, 5000 directory entries searched`, once that has begun. */
export function searchText({ searched }: Pick<Progress, 'searched'>): string {
  return searched ? `, ${searched} directory entries searched` : '';
}

/** For a command that copies one snapshot. */
export async function noticeOtherSnapshots({ io, signal }: VerbContext, container: Container, name: string): Promise<void> {
  const others = (await container.listSnapshots({ signal })).length - 1;
  if (others > 0)
    io.notice(`${others} other ${others === 1 ? 'snapshot' : 'snapshots'} of container ${name} not copied; --epc selects one`);
}

function rateText(bytes: number, seconds: number): string {
  return seconds < RATE_SECONDS_MIN ? '' : `, ${formatBytes(Math.round(bytes / seconds))}/s`;
}
