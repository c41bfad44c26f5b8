// Each probe uses a part as its clients do, and rejects with the reason why it does not serve.
import { once } from 'node:events';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { get as httpsGet } from 'node:https';
import { setTimeout } from 'node:timers/promises';

import { daosInit } from '@daos/client';
import { ControlClient, loadControlConfig, smdQuery } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import { LIFECYCLE_HEADER } from '@daos/s3/internal';

import type { SystemFolder } from '../folder.js';
import { POOL_LABEL } from '../storage/defaults.js';

/** Longer than the gateway takes to report an unreachable pool, and well within the 30 s of a container's health check. */
export const PROBE_TIMEOUT_MS = 8000;

export type Probe = (signal: AbortSignal) => Promise<void>;

/** Undefined if the probe succeeds in time. */
export async function problemOf(probe: Probe, timeoutMs: number = PROBE_TIMEOUT_MS): Promise<string | undefined> {
  const controller = new AbortController();
  const { signal } = controller;
  const silence = setTimeout(timeoutMs, `no response within ${timeoutMs / 1000} s`, { signal });
  try {
    return await Promise.race([probe(signal).then(() => undefined, errorMessage), silence]);
  } finally {
    controller.abort();
  }
}

export async function probePool(agentDir: string, signal: AbortSignal): Promise<void> {
  await using daos = await daosInit({ agentDir });
  await daos.poolConnect(POOL_LABEL, { mode: 'ro', signal });
}

export async function probeServer(folder: SystemFolder, index: number, signal: AbortSignal): Promise<void> {
  const config = await loadControlConfig(folder.controlConfig);
  using client = new ControlClient({ ...config, hostlist: [folder.serverAddress(index)] }, { signal });
  const [failure] = (await smdQuery(client, { about: 'devices' })).errors.entries();
  if (failure) throw new Error(failure.text);
}

/**
 * Returns in how many buckets lifecycle rules are blocked. The certificate is not verified: it may be for a public name or from a private
 * authority, and the request has no secret.
 */
export async function probeGateway(origin: string, signal: AbortSignal): Promise<number> {
  const get = origin.startsWith('https:') ? httpsGet : httpGet;
  const request = get(`${origin}/minio/health/ready`, { signal, agent: false, rejectUnauthorized: false }).on('error', () => undefined);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  response.destroy();
  if (response.statusCode !== 200) throw new Error(`it cannot reach pool ${POOL_LABEL} (HTTP status ${response.statusCode})`);
  return Number(response.headers[LIFECYCLE_HEADER] ?? 0);
}
