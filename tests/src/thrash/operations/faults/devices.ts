import { SERVER_FAULT } from '../../model/conditions.js';
import { FILES } from '../../model/files.js';
import type { Disk, Slot } from '../../system/disks.js';
import { slotOf } from '../../system/repair.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';
import type { Step } from '../step.js';
import { FileActions } from '../users/file_actions.js';

function deviceFault(name: string, strike: (world: World, slot: Slot, rank: number, step: Step) => Promise<void>): Operation {
  async function run(world: World, step: Step): Promise<void> {
    const device = step.pick(world.devices);
    world.conditions.begin(SERVER_FAULT);
    world.failures.addDevice(device.rank);
    world.log(`${name}: ${device.path}, device ${device.uuid} of rank ${device.rank}`);
    await strike(world, slotOf(world, device), device.rank, step);
  }
  return { name, role: 'fault', breaksDevice: true, run };
}

async function restartWith(world: World, slot: Slot, rank: number, disk: Disk | undefined): Promise<void> {
  await world.run(`dmg system stop --ranks=${rank}`);
  slot.plug(disk);
  await world.run(`dmg system start --ranks=${rank}`);
}

const missingDisk = deviceFault('missingDisk', async (world, slot, rank, step) => {
  try {
    await restartWith(world, slot, rank, undefined);
    await step.linger();
  } finally {
    slot.plug(slot.intact);
  }
});

const staleDisk = deviceFault('staleDisk', async (world, slot, rank, step) => {
  const { servers } = world;
  const image = servers.frozen(() => servers.disks.copy(slot.intact));
  // Users may write nothing to this disk meanwhile, or overwrite it before the check.
  for (const file of FILES.filter(() => step.oneIn(2))) await new FileActions(world, world.library, file).write('replace');
  await step.linger();
  await restartWith(world, slot, rank, image);
});

/** All I/O fails, as with a broken cable. The data is intact when the disk is plugged in again. */
const failingDisk = deviceFault('failingDisk', async (world, slot, rank, step) => {
  const { servers } = world;
  const failing = slot.intact;
  if (typeof failing === 'string') throw new TypeError('only a block device can fail');
  servers.frozen(() => {
    slot.intact = servers.disks.copy(failing);
    failing.unplug();
  });
  await step.linger();
  slot.plug(slot.intact);
  // An engine that has not seen enough errors still has the dead device open.
  await world.eventually(120_000, async () => {
    const isFaulty = (await servers.devices()).some((device) => device.rank === rank && device.isFaulty);
    if (!isFaulty) await world.run(`dmg system stop --force --ranks=${rank}`);
  });
});

export const deviceFaults: readonly Operation[] = [
  missingDisk,
  { ...staleDisk, isRisky: true },
  { ...failingDisk, applies: ({ deviceClass }) => deviceClass === 'kdev' },
];
