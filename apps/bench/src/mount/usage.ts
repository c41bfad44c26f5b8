import { readFileSync, writeFileSync } from 'node:fs';

/** USER_HZ, the unit of times in /proc. */
const TICKS_PER_SECOND = 100;
/** Columns of /proc/stat: user, nice, system, irq and softirq. */
const BUSY_COLUMNS = [1, 2, 3, 6, 7];
/** See clear_refs in proc(5). */
const RESET_PEAK_RSS = '5';

export interface Usage {
  readonly seconds: number;
  /** Of the whole machine, so that it includes any file system's local servers and kernel threads. */
  readonly cpuSeconds: number;
  /** Peak resident memory of dfuse during the work. */
  readonly peakRssBytes: number | undefined;
}

export async function usageOf(work: () => Promise<void>, dfusePid: number | undefined): Promise<Usage> {
  if (dfusePid !== undefined) writeFileSync(`/proc/${dfusePid}/clear_refs`, RESET_PEAK_RSS);
  const [startMs, startTicks] = [performance.now(), busyTicks()];
  await work();
  return {
    seconds: (performance.now() - startMs) / 1000,
    cpuSeconds: (busyTicks() - startTicks) / TICKS_PER_SECOND,
    peakRssBytes: dfusePid === undefined ? undefined : peakRssBytes(dfusePid),
  };
}

function busyTicks(): number {
  const columns = readFileSync('/proc/stat', 'utf8').split(/\s+/);
  return BUSY_COLUMNS.reduce((sum, column) => sum + Number(columns[column]), 0);
}

function peakRssBytes(pid: number): number {
  const kib = /^VmHWM:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
  if (kib === undefined) throw new Error('dfuse has exited');
  return Number(kib) * 1024;
}
