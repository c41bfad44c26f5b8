import { createReadStream, createWriteStream, existsSync, readdirSync } from 'node:fs';
import { copyFile, mkdir } from 'node:fs/promises';
import { hostname } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';

/** Times of lines to copy, both as `YYYY/MM/DD HH:MM:SS`, both included. */
export interface LogPeriod {
  readonly from: string;
  readonly to: string;
}

const STAMP = /\b\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d/;

/** Creates `<target>/<this host>/<name>` and returns its path. */
export async function hostLogFolder(target: string, name: string): Promise<string> {
  const path = join(target, hostname().split('.')[0] ?? 'host', name);
  await mkdir(path, { recursive: true, mode: 0o700 });
  return path;
}

/** The copy has no leading dot: a hidden file would be overlooked. */
export function copyConfig(path: string, folder: string): Promise<void> {
  return copyFile(path, join(folder, basename(path).replace(/^\./, '')));
}

/** The period between two dates (`YYYY-MM-DD`) and optional times; undefined when a date is empty. */
export function logPeriod({
  startDate,
  endDate,
  startTime,
  endTime,
}: Readonly<Record<`${'start' | 'end'}${'Date' | 'Time'}`, string>>): LogPeriod | undefined {
  if (startDate === '' || endDate === '') return undefined;
  const day = (date: string): string => date.replaceAll('-', '/');
  return { from: `${day(startDate)} ${startTime || '00:00:00'}`, to: `${day(endDate)} ${endTime || '23:59:59'}` };
}

/** Copies each log with its rotated files, which have longer names. */
export async function copyLogs(logs: readonly string[], folder: string, period: LogPeriod | undefined): Promise<void> {
  for (const log of logs.filter((path) => path !== '' && existsSync(dirname(path)))) {
    const place = dirname(log);
    const names = readdirSync(place, { withFileTypes: true }).filter((entry) => entry.isFile() && entry.name.startsWith(basename(log)));
    for (const { name } of names) await copyLog(join(place, name), join(folder, name), period);
  }
}

/** Copies a log, or the lines of a period with those without a time behind them. */
export async function copyLog(source: string, destination: string, period: LogPeriod | undefined): Promise<void> {
  await pipeline(linesOf(source, period), createWriteStream(destination, { mode: 0o600 }));
}

async function* linesOf(source: string, period: LogPeriod | undefined): AsyncGenerator<string> {
  const input = createReadStream(source);
  let isInside = period === undefined;
  try {
    for await (const line of createInterface({ input, crlfDelay: Number.POSITIVE_INFINITY })) {
      const time = period && STAMP.exec(line)?.[0];
      if (period && time !== undefined) isInside = time >= period.from && time <= period.to;
      if (isInside) yield `${line}\n`;
    }
  } finally {
    // a reader that stops early leaves the file open
    input.destroy();
  }
}
