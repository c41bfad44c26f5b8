import { join } from 'node:path';

import type { HostReport } from '@daos/console-app';
import { shellWord } from '@daos/gurt/internal';

import { problemOf } from '../clients/probes.js';
import type { SystemFolder } from '../folder.js';
import type { LocalGateway } from '../s3.js';
import { storageStatus } from '../storage/storage_status.js';
import { fullDiskCommand } from './status.js';

/** The page drops a report that is 8 s late. */
const TIMEOUT_MS = 6000;

/** The part of the status that the console shows. `gateway` is `failed` when a degraded start has gone on without it. */
export async function hostReport(folder: SystemFolder, gateway: LocalGateway | 'failed' | undefined): Promise<HostReport> {
  const [status, failure] = await Promise.all([
    storageStatus(folder, true, true, TIMEOUT_MS),
    gateway === 'failed' ? 'it did not start' : gateway && problemOf((signal) => gateway.check(signal), TIMEOUT_MS),
  ]);
  const { disks = [], next } = status;
  const pool = status.pool && 'error' in status.pool ? undefined : status.pool;
  const problems = disks
    .filter(({ state }) => state !== 'ok' && state !== 'stopped')
    .map(({ path, state }) => ({
      text: `disk ${path} ${state === 'failed' ? 'has' : 'is'} ${state}`,
      command: state === 'full' ? fullDiskCommand(path) : ((pool && next) ?? `daos_local status --dir ${shellWord(folder.dir)}`),
    }));
  problems.push(
    ...status.problems
      .filter(({ command }) => command === '')
      .map(({ text }) => ({ text, command: `daos_local status --dir ${shellWord(folder.dir)}` })),
  );
  // Without the pool, the gateway is not the cause.
  if (pool && failure !== undefined) {
    problems.push({ text: `the S3 gateway does not serve: ${failure}`, command: `tail ${shellWord(join(folder.logDir, 'daos_s3.out'))}` });
  } else if (typeof gateway === 'object' && gateway.warning !== undefined) {
    problems.push({ text: gateway.warning, command: `grep 'lifecycle rules' ${shellWord(join(folder.logDir, 'daos_s3.out'))}` });
  }
  const started = gateway === 'failed' ? undefined : gateway;
  return {
    disks: disks.map(({ path, state, free_bytes: free, total_bytes: total }) => ({
      path,
      state,
      usage: free === null || total === null ? undefined : { usedBytes: total - free, totalBytes: total },
    })),
    gateway: gateway && { url: started?.url, webUrl: started?.webUrl, isServing: failure === undefined },
    problems,
  };
}
