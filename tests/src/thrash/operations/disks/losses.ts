import { readdirSync } from 'node:fs';

import { errorMessage } from '@daos/gurt';

import { checkLossReported, checkReported, checkToleratedAgain } from '../../checks/status.js';
import { AGENT_FAULT, UNREADABLE_MAPPING } from '../../model/conditions.js';
import { Violation } from '../../model/violation.js';
import type { Bay } from '../../system/disk_host.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';
import type { Step } from '../step.js';
import { diskOperation, replaceElsewhere, shutDown } from './disk_operation.js';

const FAILOVER_MS_MAX = 120_000;

/** All files can be read without the disk, and any that was `lost` before. A last disk is resumed for that. */
async function serveWithout(world: World, step: Step, bay: Bay, lost?: Bay): Promise<void> {
  const { host } = world;
  const others = host.bays.filter((other) => other !== bay && other !== lost);
  if (others.length === 1) {
    await shutDown(world, step);
    host.startNextFrom(others, '--degraded');
  }
  const read = async (): Promise<void> => {
    await host.restartDead();
    const startMs = world.nowMs();
    world.contents.observe({ what: `s3 without ${bay.path}`, files: await world.readTree(world.s3), startMs, endMs: world.nowMs() });
  };
  await world
    .eventually(FAILOVER_MS_MAX, read)
    .catch((error: unknown) => world.report(new Violation('no recovery', `nothing is served without ${bay.path}: ${errorMessage(error)}`)));
  await step.linger();
}

/** When one of two disks fails, `daos_local` exits with its agent. */
function expectFailingDisk({ conditions, failures, host }: World, isOneOfTwo = host.isMirror): void {
  conditions.begin(UNREADABLE_MAPPING);
  if (!isOneOfTwo) return;
  conditions.begin(AGENT_FAULT);
  failures.addAll();
}

function mountAgain(world: World, { path, drive }: Bay): void {
  const found = readdirSync(path);
  if (found.length > 0) world.report(new Violation('refusal', `the bare mount point ${path} has got ${found.join(', ')}`));
  world.log(`mounting ${drive.device.image} at ${path}`);
  drive.mount(path);
}

/** All I/O fails for good, and the disk is replaced. */
const diskDies = diskOperation('diskDies', 'fault', async (world, step, bay) => {
  const { host, servers } = world;
  expectFailingDisk(world);
  world.failures.hasLostDevice = true;
  bay.drive.device.unplug();
  await checkLossReported(world, bay);
  await serveWithout(world, step, bay);
  if (step.oneIn(2)) return replaceElsewhere(world, bay);
  bay.drive.unmount();
  // too early: nothing is mounted yet
  world.log(await world.run(host.command(`disk replace ${bay.path}`)).catch(errorMessage));
  host.requestChange(`replace ${bay.path}`);
  bay.drive = servers.disks.newDrive();
  mountAgain(world, bay);
});

/** The second dies when `status` tolerates that again, so the two count as one failure. */
const twoDisksDie: Operation = {
  ...diskOperation('twoDisksDie', 'fault', async (world, step, first) => {
    const { host } = world;
    expectFailingDisk(world, host.bays.length === 3);
    first.drive.device.unplug();
    await checkLossReported(world, first);
    await checkToleratedAgain(world, first);
    const second = step.pick(host.bays.filter((other) => other !== first));
    world.log(`the second is ${second.path}`);
    second.drive.device.unplug();
    await checkReported(world, second, /missing|failed|down/);
    await serveWithout(world, step, second, first);
    for (const bay of step.oneIn(2) ? [first, second] : [second, first]) replaceElsewhere(world, bay);
  }),
  // A new file needs three disks for a stripe, and data without redundancy tolerates nothing.
  applies: ({ hasDisks, ranks, redundancy, hasSecondPool }) => hasDisks && !hasSecondPool && ranks >= (redundancy === 'parity' ? 5 : 3),
};

/** All I/O fails, as with a loose cable, and the disk returns with its data. */
const diskDropsOut = diskOperation('diskDropsOut', 'fault', async (world, step, bay) => {
  const { host, servers } = world;
  const failing = bay.drive;
  const writers = host.service.processes().filter(({ name }) => name !== 'daos_s3');
  expectFailingDisk(world);
  servers.frozen(() => {
    bay.drive = servers.disks.newDrive(failing);
    failing.device.unplug();
  }, writers);
  failing.unmount();
  await checkLossReported(world, bay);
  if (!host.isMirror && step.oneIn(2)) await serveWithout(world, step, bay);
  mountAgain(world, bay);
});

/** The disk is mounted late. A mirror has been resumed by then, and readmits it. */
const startWithoutDisk = diskOperation('startWithoutDisk', 'fault', async (world, step, bay) => {
  await shutDown(world, step);
  bay.drive.unmount();
  await serveWithout(world, step, bay);
  await checkLossReported(world, bay);
  if (step.oneIn(3)) await shutDown(world, step);
  mountAgain(world, bay);
});

export const diskLosses: readonly Operation[] = [diskDies, twoDisksDie, diskDropsOut, startWithoutDisk];
