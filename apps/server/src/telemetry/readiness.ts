import { describeError, isWarning, poolList, poolQuery, systemQuery, type ControlClient } from '@daos/control';

import type { ServerContext } from '../context.js';
import { msHealth } from '../mgmt/ms_health.js';

/** For each of two RPCs in a row; a probe needs a timeout of 10 s. */
const LIMITS = { timeoutMs: 4_000 };
const RETIRED_TIMEOUT_MS = 1_500;

/**
 * Why this server is not ready; empty when it is. Ready means that the system tolerates the loss of the next server as well as it ever
 * does, so a rolling update that waits for it never takes away a second copy. What cannot be determined counts as a problem.
 */
export async function readinessProblems(context: ServerContext, client: ControlClient): Promise<string[]> {
  const { instances } = context.harness;
  const retired = instances.some(({ state }) => state === 'Stopped') ? await retiredRanks(client) : [];
  const idle = instances.filter(({ state, rank }) => state !== 'Ready' && !retired.some((one) => one === rank));
  if (idle.length > 0) return idle.map(({ index, state, lastError }) => `engine ${index}: ${state}${lastError && ` (${lastError})`}`);
  const problems = await Promise.all([managementProblems(context), poolProblems(client)]);
  return problems.flat();
}

async function retiredRanks(client: ControlClient): Promise<readonly number[]> {
  const response = await systemQuery(client, { failOnUnavailable: true }, { timeoutMs: RETIRED_TIMEOUT_MS }).catch(() => undefined);
  return response?.retiredRanks ?? [];
}

async function managementProblems(context: ServerContext): Promise<string[]> {
  const { ms } = context;
  const { down } = await msHealth(context);
  if (down.length > 0) return down.map((address) => `management service: the replica at ${address} is down or has no database`);
  const voters = ms.voterAddresses.length;
  return voters < ms.votersExpected ? [`management service: ${voters} of ${ms.votersExpected} replicas vote`] : [];
}

async function poolProblems(client: ControlClient): Promise<string[]> {
  try {
    const { pools } = await poolList(client, { noQuery: true }, LIMITS);
    const served = pools.filter(({ state }) => state !== 'Creating' && state !== 'Destroying');
    const problems = await Promise.all(
      served.map(async ({ uuid, label }) => (await problemsOf(client, uuid)).map((text) => `pool ${label}: ${text}`)),
    );
    return problems.flat();
  } catch (error) {
    return [`management service: ${describeError(error)}`];
  }
}

async function problemsOf(client: ControlClient, pool: string): Promise<string[]> {
  try {
    const { rebuild, health } = await poolQuery(client, pool, ['rebuild'], { ...LIMITS, health: true });
    const problems = (health?.problems ?? []).filter((problem) => !isWarning(problem));
    return [...(rebuild?.degraded === false ? [] : ['data redundancy is degraded']), ...problems.map(({ text }) => text)];
  } catch (error) {
    return [describeError(error)];
  }
}
