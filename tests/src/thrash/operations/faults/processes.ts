import { AGENT_FAULT, SERVER_FAULT } from '../../model/conditions.js';
import { sendSignal } from '../../system/programs.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';
import type { Step } from '../step.js';

interface Victim {
  readonly name: string;
  readonly pid: number | undefined;
  readonly explains: RegExp;
}

function daemons({ servers }: World): Victim[] {
  return servers.deployment.daemons().map(({ name, pid }) => ({ name, pid, explains: name === 'daos_agent' ? AGENT_FAULT : SERVER_FAULT }));
}

/** The failure of a client explains only its own errors. */
function clients(world: World): Victim[] {
  return world.processes.map(({ name, process }) => ({ name, pid: process?.pid, explains: new RegExp(`\\b${name}\\b`) }));
}

function countFailure({ failures, configuration }: World, { name, pid }: Victim): void {
  if (name.startsWith('daos_server') && !configuration.hasServerPerRank) failures.addAll();
  else if (/^daos_(server|engine)/.test(name)) failures.add(`process ${pid}`);
}

/** What does not restart by itself is restarted when the round ends. */
function fault(name: string, signal: 'SIGKILL' | 'SIGSTOP', victimsOf: (world: World) => Victim[]): Operation {
  async function run(world: World, step: Step): Promise<void> {
    const victims = victimsOf(world);
    if (victims.length === 0) return;
    const victim = step.pick(victims);
    if (victim.pid === undefined) return;
    world.conditions.begin(victim.explains);
    countFailure(world, victim);
    world.log(`${signal} for ${victim.name}, process ${victim.pid}`);
    sendSignal(victim.pid, signal);
    await step.linger();
    if (signal === 'SIGSTOP') sendSignal(victim.pid, 'SIGCONT');
  }
  return { name, role: 'fault', failsRank: victimsOf === daemons, run };
}

export const processFaults: readonly Operation[] = [
  fault('killDaemon', 'SIGKILL', daemons),
  fault('pauseDaemon', 'SIGSTOP', daemons),
  fault('killClient', 'SIGKILL', clients),
  fault('pauseClient', 'SIGSTOP', clients),
];
