import type { Operation } from '../operation.js';
import { diskOperation, replaceElsewhere, shutDown } from './disk_operation.js';

/** Replaces a disk that works. */
const swapDisk: Operation = {
  ...diskOperation('swapDisk', 'administrator', async (world, _, bay) => replaceElsewhere(world, bay)),
  refused({ host, dir }) {
    const [first, second] = host.bays.map(({ path }) => path);
    return [`${first} ${second}`, `${first} ${dir}/missing`, `${dir}/missing`].map((paths) => host.command(`disk replace ${paths}`));
  },
};

const addDisk: Operation = {
  ...diskOperation('addDisk', 'administrator', async ({ host }) => {
    const bay = host.newBay();
    host.bays.push(bay);
    host.requestChange(`add ${bay.path}`);
  }),
  refused: ({ host, dir }) => [dir, `${dir}/missing`, `${dir}/steps.log`].map((path) => host.command(`disk add ${path}`)),
};

/** Only the disks are left, in another order and under other paths. The clients end with their host. */
const newHost = diskOperation('newHost', 'administrator', async (world, step) => {
  const { host } = world;
  world.conditions.begin(/./);
  await shutDown(world, step);
  await world.disconnect();
  world.servers.programs.killAll();
  host.forget();
  for (const { drive } of host.bays.splice(0)) {
    drive.unmount();
    host.bays.splice(step.random.below(host.bays.length + 1), 0, host.newBay(drive));
  }
  host.startNextFrom(host.bays);
});

export const diskChanges: readonly Operation[] = [swapDisk, addDisk, newHost];
