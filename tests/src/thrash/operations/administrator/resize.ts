import { Violation } from '../../model/violation.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';

async function sizeOf({ servers }: World): Promise<bigint> {
  return ((await servers.pool()).tiers ?? []).reduce((sum, { totalBytes }) => sum + totalBytes, 0n);
}

export const resize: Operation = {
  name: 'resize',
  role: 'administrator',
  async run(world, step) {
    const before = await sizeOf(world);
    await step.command(`dmg pool resize tank --size=${before + before / 16n}`);
    step.afterwards = async () => {
      if ((await sizeOf(world)) <= before) throw new Violation('lost space', 'the pool has not grown, although the resize has succeeded');
    };
  },
  refused: () => ['dmg pool resize tank --size=50MB', 'dmg pool resize tank --size=100TB'],
};
