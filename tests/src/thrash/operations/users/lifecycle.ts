import { DAY_MS } from '../../model/expiry.js';
import { EXPIRING_FILES, bytesOf } from '../../model/files.js';
import type { Operation } from '../operation.js';
import { FileActions } from './file_actions.js';

/** Writes and reads files that a lifecycle rule removes, and abandons uploads that it aborts. */
export const lifecycle: Operation = {
  name: 'lifecycle',
  role: 'user',
  applies: ({ hasLifecycle }) => hasLifecycle,
  async run(world, step) {
    const { s3 } = world;
    const file = step.pick(EXPIRING_FILES);
    const action = step.pick(['write', 'write', 'read', 'read', 'read', 'read', 'abandon']);
    if (action === 'read') await new FileActions(world, step.pick(world.clients), file).read();
    else if (action === 'write') {
      const succeeded = world.expiry.writing(file);
      if (await new FileActions(world, step.pick(world.clients), file).write('replace')) succeeded();
    } else
      await new FileActions(world, s3, file).attempt('upload', async () => {
        const [startMs, upload] = [world.nowMs(), await s3.uploads.create(file.path)];
        await s3.uploads.putPart(upload, 1, bytesOf(file, world.nextStamp())).catch((error: unknown) => {
          if (!String(error).includes('NoSuchUpload') || world.nowMs() < startMs + DAY_MS) throw error;
        });
      });
    await step.think(DAY_MS / 3);
  },
};
