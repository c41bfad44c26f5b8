import { checkCopy } from '../../checks/versions.js';
import type { Operation } from '../operation.js';

export const clone: Operation = {
  name: 'clone',
  role: 'owner',
  async run(world, step) {
    const startMs = world.nowMs();
    await step.command('daos container clone --src daos://tank/home --dst daos://tank/copy');
    const endMs = world.nowMs();
    step.afterwards = async () => {
      world.contents.observe({ what: 'the clone', files: await world.readTree(world.library, { container: 'copy' }), startMs, endMs });
      await checkCopy(world, 'copy', startMs);
    };
  },
  refused: () => [
    'daos container clone --src daos://tank/home --dst daos://tank/home',
    'daos container clone --src daos://tank/home --dst daos://tank/copy --properties rd_fac:9',
  ],
};
