import { writeFileSync } from 'node:fs';

import { hostCpuSeconds, residentBytesOf } from '../measure/host_counters.js';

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
  const [startMs, startCpuSeconds] = [performance.now(), hostCpuSeconds()];
  await work();
  return {
    seconds: (performance.now() - startMs) / 1000,
    cpuSeconds: Number((hostCpuSeconds() - startCpuSeconds).toFixed(2)),
    peakRssBytes: dfusePid === undefined ? undefined : residentBytesOf([dfusePid], 'VmHWM'),
  };
}
