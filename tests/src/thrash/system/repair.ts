import { assert } from '@daos/gurt';

import type { World } from '../world.js';
import type { Slot } from './disks.js';
import type { Device } from './servers.js';

/** A device that is not plugged in has no path, so this goes by where it was when the round began. */
export function slotOf({ servers, devices }: World, device: Device): Slot {
  const { path } = devices.find(({ uuid }) => uuid === device.uuid) ?? device;
  const slot = servers.disks.slots.flat().find((one) => one.path === path);
  assert(slot, 'each device is in a slot');
  return slot;
}

/** The command that replaces a faulty device with the disk that is now in its slot. */
export async function replaceWith(world: World, old: Device): Promise<string> {
  const { path } = slotOf(world, old);
  const next = (await world.servers.devices()).find((device) => device.path === path && !device.isUsed) ?? old;
  return `dmg storage replace nvme --host ${old.host} --old-uuid ${old.uuid} --new-uuid ${next.uuid}`;
}

export async function returnToService(world: World, faulty: Device): Promise<void> {
  const slot = slotOf(world, faulty);
  if (world.devices.some(({ uuid }) => uuid === faulty.uuid)) slot.plug(slot.intact);
  await world.run(await replaceWith(world, faulty));
}
