import { AGENT_FAULT, SERVER_FAULT } from '../../model/conditions.js';
import type { Bay } from '../../system/disk_host.js';
import type { World } from '../../world.js';
import type { Operation, Role } from '../operation.js';
import type { Step } from '../step.js';

/** `work` gets a random disk, and leaves all bays filled. Then the system is started, and gets the changes that `work` has asked for. */
export function diskOperation(name: string, role: Role, work: (world: World, step: Step, bay: Bay) => Promise<void>): Operation {
  async function run(world: World, step: Step): Promise<void> {
    const { host } = world;
    const bay = step.pick(host.bays);
    world.conditions.begin(SERVER_FAULT);
    world.failures.addDevice(bay.path);
    world.log(`${name}: ${bay.path}, of ${host.bays.length} disks`);
    host.isAttended = true;
    try {
      await work(world, step, bay);
      await host.restartDead();
      await host.makeChanges((command) => step.command(command));
    } finally {
      host.isAttended = false;
    }
  }
  return { name, role, breaksDevice: true, applies: ({ hasDisks }) => hasDisks, run };
}

/** In order, or as by a crash. */
export async function shutDown(world: World, step: Step): Promise<void> {
  const how = step.pick(['stop', 'kill'] as const);
  world.log(`${how} daos_local`);
  world.conditions.begin(AGENT_FAULT);
  world.failures.addAll();
  await world.host.service[how]();
}

/** Gives the bay a new drive under a new path. */
export function replaceElsewhere({ host }: World, bay: Bay): void {
  const next = host.newBay();
  host.requestChange(`replace ${bay.path} ${next.path}`);
  Object.assign(bay, next);
}
