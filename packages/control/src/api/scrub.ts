import { setTimeout as sleep } from 'node:timers/promises';

import { UUID_NIL } from '@daos/common';
import { unaryMethod } from '@daos/proto';
import { PoolScrubReq, PoolScrubReq_Action, PoolScrubResp, type PoolScrubResp_Run } from '@daos/proto/mgmt/pool';

import { formatBytes } from '../text/size.js';
import type { ControlClient, ControlOptions } from './control_client.js';
import { canRetryPool } from './pool.js';

const POOL_SCRUB = unaryMethod('/mgmt.MgmtSvc/PoolScrub', PoolScrubReq, PoolScrubResp);
const ACTIONS = {
  query: PoolScrubReq_Action.QUERY,
  start: PoolScrubReq_Action.START,
  stop: PoolScrubReq_Action.STOP,
  clearErrors: PoolScrubReq_Action.CLEAR_ERRORS,
} as const;
const POLL_MS_MIN = 100;
const POLL_MS_MAX = 1000;
const REASONS: Readonly<Record<string, string>> = {
  errors: ', after errors of a device',
  reintegration: ', after a reintegration',
  overflow: ', to list further damage',
};

export type ScrubAction = keyof typeof ACTIONS;

/** Carries out the action, and returns the pool's scrub and its known damage. `start` joins a running scrub of the whole pool. */
export function poolScrub(client: ControlClient, pool: string, action: ScrubAction, options: ControlOptions = {}): Promise<PoolScrubResp> {
  const message = PoolScrubReq.fromPartial({ sys: client.sys, id: pool, action: ACTIONS[action] });
  return client.callMs('PoolScrubReq', POOL_SCRUB, message, { ...options, canRetry: canRetryPool });
}

/** Resolves when no scrub of the pool runs. It goes on if the caller gives up. */
export async function poolScrubWait(
  client: ControlClient,
  pool: string,
  onProgress: (line: string) => void,
  signal?: AbortSignal,
): Promise<PoolScrubResp> {
  for (let pauseMs = POLL_MS_MIN; ; pauseMs = Math.min(POLL_MS_MAX, 1.2 * pauseMs)) {
    const status = await poolScrub(client, pool, 'query', { ...(signal && { signal }) });
    if (status.run?.state !== 'running') return status;
    onProgress(scrubLine(status.run));
    await sleep(pauseMs, undefined, { ...(signal && { signal }) });
  }
}

/** `Scrub running: 51 of 100 shards, 12 MB read in 4 s, 1 value repaired` */
export function scrubLine(run: PoolScrubResp_Run | undefined): string {
  if (!run) return 'No scrub has been ordered';
  const { state, reason, ranks, objects, totalObjects, bytes, seconds, repaired, unverified } = run;
  const scope = `${ranks.length > 0 ? ` on rank ${ranks}` : ''}${REASONS[reason] ?? ''}`;
  const parts = [
    `${objects} of ${totalObjects} shards`,
    `${formatBytes(bytes)} read in ${seconds} s`,
    `${repaired} value${repaired === 1n ? '' : 's'} repaired`,
    ...(unverified > 0n ? [`${unverified} unverified`] : []),
  ];
  return `Scrub ${state}${scope}: ${parts.join(', ')}`;
}

/** The scrub, the errors of devices and the damaged objects, one line each. */
export function scrubLines({ run, devices, objects, omittedState }: PoolScrubResp): string[] {
  return [
    scrubLine(run) + (run && run.state !== 'running' ? `; started ${new Date(Number(run.startedMs)).toISOString()}` : ''),
    ...devices.map(
      ({ rank, uuid, checksumErrors, repaired, ioErrors }) =>
        `- Rank ${rank}${uuid === UUID_NIL ? '' : `, device ${uuid}`}: checksum errors ${checksumErrors}, repaired ${repaired}, I/O errors ${ioErrors}`,
    ),
    ...objects.map(({ state, oid, container, label }) => `- Object ${oid} of container ${label || container}: ${state}`),
    ...(omittedState === '' ? [] : [`- Further objects, which do not fit into this list: ${omittedState} at worst`]),
  ];
}

/** Why the pool's data does not count as verified, with the remedy; undefined if it does. */
export function scrubProblem({ run, objects, omittedState }: PoolScrubResp, pool: string): string | undefined {
  const [worst] = objects;
  if (worst) {
    const verb = worst.state === 'lost' ? 'list-damage' : 'check --repair';
    const count = `${objects.length}${omittedState === '' ? '' : ' or more'}`;
    return `pool ${pool} has damaged or lost objects (${count}); run: daos container ${verb} ${pool} ${worst.label || worst.container}`;
  }
  if (omittedState !== '') return `pool ${pool} has damaged objects that are not listed yet; scrub it again`;
  if (run?.state === 'stopped') return `the scrub of pool ${pool} was stopped`;
  if (!run?.unverified) return undefined;
  const causes = 'a target is away, failing or of an older release, or a transaction is in doubt';
  return `some data of pool ${pool} could not be verified: ${causes}; see its health, and scrub it again`;
}

export function scrubJson({ run, devices, objects, omittedState }: PoolScrubResp): Record<string, unknown> {
  return {
    scrub: run
      ? {
          ...{ state: run.state, reason: run.reason, ranks: run.ranks, started: new Date(Number(run.startedMs)).toISOString() },
          ...{ seconds: run.seconds, shards: Number(run.objects), total_shards: Number(run.totalObjects), bytes: Number(run.bytes) },
          ...{ repaired: Number(run.repaired), unverified: Number(run.unverified) },
        }
      : null,
    devices: devices.map(({ rank, uuid, checksumErrors, repaired, ioErrors }) => ({
      ...{ rank, uuid, checksum_errors: Number(checksumErrors), repaired: Number(repaired), io_errors: Number(ioErrors) },
    })),
    objects: objects.map(({ container, label, oid, state }) => ({ container, label, oid, state })),
    complete: omittedState === '',
  };
}
