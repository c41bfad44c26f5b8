import { setTimeout as sleep } from 'node:timers/promises';

import { formatBytes, poolQuery, type ControlClient, type PoolRebuild } from '@daos/control';
import type { CliOutput } from '@daos/control/cli';

const PAUSE_MS = 1000;
const BAR_WIDTH = 30;
const CLEAR_LINE = '\r\u001b[K';
/** A rate over less time says nothing. */
const RATE_SECONDS_MIN = 2;

/** Progress: on a terminal in one line, else in a new line whenever something has changed. */
export class ProgressLine implements Disposable {
  private shown = '';

  constructor(private readonly io: CliOutput) {}

  show(line: string): void {
    if (this.io.stderrIsTerminal) process.stderr.write(`${CLEAR_LINE}${line}`);
    else if (line !== this.shown) this.io.print(`${line}\n`);
    this.shown = line;
  }

  [Symbol.dispose](): void {
    if (this.io.stderrIsTerminal) process.stderr.write(CLEAR_LINE);
  }
}

/** Shows how far a pool's rebuild is until it has ended. */
export async function watchRebuild(io: CliOutput, client: ControlClient, id: string, signal: AbortSignal): Promise<void> {
  using progress = new ProgressLine(io);
  while (!signal.aborted) {
    const { rebuild } = await poolQuery(client, id, ['rebuild']);
    if (rebuild?.state !== 'busy') break;
    progress.show(rebuildLine(rebuild));
    await sleep(PAUSE_MS, undefined, { signal }).catch(() => undefined);
  }
}

/** `Rebuild busy [#####-----] 51 of 100 objects, 12 MB, 3.4 MB/s, 15 s left`; before anything is found, the state alone. */
export function rebuildLine({ derivedState, objects, totalObjects = 0n, bytes = 0n, seconds = 0 }: PoolRebuild): string {
  if (totalObjects === 0n) return `Rebuild ${derivedState}`;
  const share = Math.min(1, Number(objects) / Number(totalObjects));
  const full = Math.floor(share * BAR_WIDTH);
  const parts = [`${objects} of ${totalObjects} objects`, formatBytes(bytes)];
  if (seconds >= RATE_SECONDS_MIN) {
    parts.push(`${formatBytes(bytes / BigInt(seconds))}/s`);
    if (share > 0 && share < 1) parts.push(`${Math.ceil((seconds * (1 - share)) / share)} s left`);
  }
  return `Rebuild ${derivedState} [${'#'.repeat(full)}${'-'.repeat(BAR_WIDTH - full)}] ${parts.join(', ')}`;
}
