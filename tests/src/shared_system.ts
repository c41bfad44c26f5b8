import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { ControlClient, loadControlConfig, poolDestroy, poolList, systemQuery } from '@daos/control';
import { Administrator, CONTAINER_LABEL, LocalSystem, POOL_LABEL, ensureContainer } from '@daos/local-app';

/**
 * The single-engine system of this jest worker, with a new pool `tank` and its container `home`. The first suite that asks starts it.
 * A worker runs one file at a time, so a suite has the system to itself. Another process owns it: the result only knows its paths.
 */
export async function sharedSystem(targets: number | undefined, env: NodeJS.ProcessEnv): Promise<LocalSystem> {
  const dir = join(process.env['DAOS_TEST_SYSTEMS'] ?? '', `${process.env['JEST_WORKER_ID']}-${targets ?? 'default'}`);
  const system = new LocalSystem({ dir });
  await (existsSync(dir) ? replacePools(system) : startHost([dir, `${targets ?? ''}`], env));
  return system;
}

/** Fails the suite that stopped or erased a shared system, instead of whichever suite the worker runs next. */
export async function checkIntact(system: LocalSystem): Promise<void> {
  using client = new ControlClient(await loadControlConfig(system.controlConfig));
  const states = await systemQuery(client, { failOnUnavailable: true }).then(
    ({ members }) => members.map(({ state }) => state).join(),
    String,
  );
  if (states !== 'joined') throw new Error(`this suite left the shared system unusable (${states}): use TempSystem.start`);
}

async function startHost(args: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  const host = fork(new URL('./shared_system_host.js', import.meta.url), args, { env, stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  const [outcome] = await Promise.race([once(host, 'message'), once(host, 'exit')]);
  if (outcome !== 'started') throw new Error(`the shared system in ${args[0]} did not start; see the lines above`);
  host.disconnect();
  host.unref();
}

async function replacePools(system: LocalSystem): Promise<void> {
  using client = new ControlClient(await loadControlConfig(system.controlConfig));
  const { pools } = await poolList(client, { noQuery: true });
  for (const { uuid } of pools) await poolDestroy(client, uuid, { force: true, recursive: true });
  using administrator = await Administrator.connect(system.controlConfig);
  await administrator.createPool(POOL_LABEL);
  await ensureContainer(system.agentDir, POOL_LABEL, CONTAINER_LABEL);
}
