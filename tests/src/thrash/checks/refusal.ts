import { inspect } from 'node:util';

import { Violation } from '../model/violation.js';
import type { World } from '../world.js';

/** On an idle system: the command fails with a message, and changes nothing. The model covers the files. */
export async function checkRefused(world: World, line: string): Promise<void> {
  const before = await stateOf(world);
  const endLogging = world.conditions.begin(/^daos_(server|engine)/);
  const error = await world.run(line).then(() => undefined, String);
  endLogging(0);
  world.log(error ?? 'it was accepted');
  if (error === undefined) throw new Violation('refusal', `${line} was accepted`);
  if (/\n\s+at .+:\d+/.test(error)) throw new Violation('refusal', `a stack trace: ${error}`);
  const after = await stateOf(world);
  if (after !== before) throw new Violation('refusal', `${line} was refused, but has changed ${before} to ${after}`);
}

async function stateOf(world: World): Promise<string> {
  const { version, tiers } = await world.servers.pool();
  const state = {
    version,
    sizes: tiers?.map(({ totalBytes }) => totalBytes),
    devices: (await world.servers.devices()).map(({ uuid, isFaulty }) => `${uuid} ${isFaulty}`).sort(),
    containers: (await world.pool.contList()).map(({ label }) => label),
    snapshots: await world.withHome((home) => home.listSnapshots()),
  };
  return inspect(state, { breakLength: Infinity });
}
