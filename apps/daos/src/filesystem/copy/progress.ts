import { formatBytes } from '@daos/control';

import type { Census } from './census.js';
import type { CopyStats } from './copier.js';

/** What a file costs besides its bytes, as bytes that take as long. */
const FILE_BYTES = 64 * 1024;
/** A rate over less time says nothing. */
const RATE_SECONDS_MIN = 1;

/** `17 of 120 files, 654 MB of 2.1 GB, 84 MB/s, 0:17 left`; totals have a `+` while they are being counted. */
export function progressLine(
  stats: Pick<CopyStats, 'files' | 'bytes'>,
  census: Pick<Census, 'files' | 'bytes' | 'isComplete'>,
  seconds: number,
): string {
  const { files, bytes } = stats;
  const more = census.isComplete ? '' : '+';
  // What has grown since it was counted is at least what has come.
  const [allFiles, allBytes] = [Math.max(census.files, files), Math.max(census.bytes, bytes)];
  const parts = [`${files} of ${allFiles}${more} files`, `${formatBytes(bytes)} of ${formatBytes(allBytes)}${more}`];
  if (seconds >= RATE_SECONDS_MIN) {
    parts.push(`${formatBytes(Math.round(bytes / seconds))}/s`);
    const done = bytes + files * FILE_BYTES;
    const left = allBytes + allFiles * FILE_BYTES - done;
    if (census.isComplete && done > 0) parts.push(`${formatSeconds((left / done) * seconds)} left`);
  }
  return parts.join(', ');
}

function formatSeconds(seconds: number): string {
  const whole = Math.ceil(seconds);
  const [hours, minutes] = [Math.floor(whole / 3600), Math.floor(whole / 60) % 60];
  const last = String(whole % 60).padStart(2, '0');
  return hours > 0 ? `${hours}:${String(minutes).padStart(2, '0')}:${last}` : `${minutes}:${last}`;
}
