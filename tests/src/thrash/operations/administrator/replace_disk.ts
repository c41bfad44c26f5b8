import { randomUUID } from 'node:crypto';

import { SERVER_FAULT } from '../../model/conditions.js';
import { replaceWith, slotOf } from '../../system/repair.js';
import type { Operation } from '../operation.js';

/** If the replacement fails, the old disk returns when the round ends. */
export const replaceDisk: Operation = {
  name: 'replaceDisk',
  role: 'administrator',
  isRisky: true,
  breaksDevice: true,
  async run(world, step) {
    const { disks } = world.servers;
    const { redundancy, deviceClass } = world.configuration;
    const device = step.pick(world.devices);
    world.conditions.begin(SERVER_FAULT);
    world.failures.addDevice(device.rank);
    await world.run(`dmg storage set nvme-faulty --force --host ${device.host} --uuid ${device.uuid}`);
    await step.linger();
    // On a slow host the round has ended meanwhile, and the old disk is in service again.
    if ((await world.servers.devices()).some(({ uuid, isFaulty }) => uuid === device.uuid && !isFaulty)) return;
    const slot = slotOf(world, device);
    if (deviceClass === 'kdev' && (redundancy === 'none' || step.oneIn(3))) slot.plug(disks.small());
    else if (redundancy !== 'none') {
      world.failures.hasLostDevice = true;
      slot.plug(disks.blank());
    }
    await step.command(await replaceWith(world, device));
  },
  refused: ({ devices }) =>
    devices.map(({ host, uuid }) => `dmg storage replace nvme --host ${host} --old-uuid ${uuid} --new-uuid ${randomUUID()}`),
};
