import { toleranceOf } from '../../model/failures.js';
import { FILES, LARGE_FILE } from '../../model/files.js';
import { spotsIn } from '../../model/flips.js';
import { expectSame } from '../../model/snapshots.js';
import { dataFilesOf, dropCache, flip, locate } from '../../system/bit_rot.js';
import type { Disk } from '../../system/disks.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';

/** Each is read whole. */
const DISKS_MAX = 3;
/** Only logs may mention it: no call may fail. */
const CORRUPTION_LOG = /^\S+\.(log|out): (?!.*(DER_(RF|DATA_LOSS)\b|not repaired|no intact)).*(corrupt|checksum|CSUM)/i;

function disksOf(world: World): Disk[] {
  if (world.configuration.hasDisks) return world.host.bays.map(({ path }) => path);
  return world.servers.disks.slots.flat().map(({ intact }) => intact);
}

/**
 * Flips bits in the stored data of a snapshot of `home`, most of which is current too. Each damaged stripe loses as many copies as `home`
 * tolerates, so no server may fail in the round.
 */
export const flipBits: Operation = {
  name: 'flipBits',
  role: 'fault',
  breaksDevice: true,
  usesUpRedundancy: true,
  isRisky: true,
  applies: (configuration) => configuration.hasChecksums && toleranceOf(configuration) > 0 && !configuration.hasPreviousServers,
  async run(world, step) {
    const { name, files } = step.pick([...world.snapshots, ...world.snapshots.slice(-1), ...world.snapshots.slice(-1)]);
    const spots = spotsIn(files, [...FILES, LARGE_FILE], step.random);
    const disks = disksOf(world);
    while (disks.length > DISKS_MAX) disks.splice(step.random.below(disks.length), 1);
    const located = await locate(
      disks.flatMap(dataFilesOf),
      spots.map(({ pattern }) => pattern),
    );
    world.untilVerified.push(world.conditions.begin(CORRUPTION_LOG, { includesDamage: true, outlastsHealing: true }));
    world.servers.frozen(() => {
      for (const [i, { file, offset, stamp, pattern }] of spots.entries()) {
        const copies = located[i] ?? [];
        for (let left = toleranceOf(world.configuration); left > 0 && copies.length > 0; left--)
          for (const copy of copies.splice(step.random.below(copies.length), 1))
            if (flip(copy, pattern, step.random.below(8)))
              world.log(`flipped a bit of write ${stamp} to ${file.path} at ${offset}, in ${copy.path} at ${copy.offset}`);
      }
      for (const disk of disks) dropCache(disk);
    });
    // Otherwise users or the verifier come first.
    if (step.oneIn(2)) expectSame(`${name}, after bits have flipped,`, await world.readTree(world.library, { snapshot: name }), files);
  },
};
