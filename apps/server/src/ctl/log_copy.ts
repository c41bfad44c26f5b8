import { createReadStream, createWriteStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';

/** Times of lines to copy, both as `YYYY/MM/DD HH:MM:SS`, both included. */
export interface LogPeriod {
  readonly from: string;
  readonly to: string;
}

const STAMP = /\b\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d/;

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
