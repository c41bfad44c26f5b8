import { DAY_MS } from '../../model/expiry.js';
import { EXPIRING_FILES, EXPIRING_PREFIX, bytesOf } from '../../model/files.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';
import type { Step } from '../step.js';
import { FileActions } from './file_actions.js';

/** The rule has removed the call's temporary file, open file or upload. */
const EXPIRED_MEANWHILE = new RegExp(`^\\w+ \\w+ ${EXPIRING_PREFIX}.*(ENOENT|ESTALE|error -116|NoSuchUpload)`, 's');

async function act(world: World, step: Step): Promise<void> {
  const { s3 } = world;
  const file = step.pick(EXPIRING_FILES);
  const action = step.pick(['write', 'write', 'read', 'read', 'read', 'read', 'abandon']);
  const actions = new FileActions(world, action === 'abandon' ? s3 : step.pick(world.clients), file);
  if (action === 'read') await actions.read();
  else if (action === 'write') {
    const succeeded = world.expiry.writing(file);
    const [stamp, startMs] = [world.nextStamp(), world.nowMs()];
    if (await actions.write('replace', undefined, stamp)) succeeded();
    // The rule has removed its temporary file, possibly before the data was written.
    else if (world.nowMs() - startMs > DAY_MS && /ENOENT.*rename/.test(actions.lastError)) world.strandedStamps.add(stamp);
  } else
    await actions.attempt('upload', async () =>
      s3.uploads.putPart(await s3.uploads.create(file.path), 1, bytesOf(file, world.nextStamp())),
    );
}

/** Writes and reads files that a lifecycle rule removes, and abandons uploads that it aborts. */
export const lifecycle: Operation = {
  name: 'lifecycle',
  role: 'user',
  applies: ({ hasLifecycle }) => hasLifecycle,
  async run(world, step) {
    let endExcuse: ((aftermathMs: number) => void) | undefined;
    const afterOneDay = setTimeout(() => (endExcuse = world.conditions.begin(EXPIRED_MEANWHILE)), DAY_MS);
    await act(world, step).finally(() => clearTimeout(afterOneDay));
    endExcuse?.(0);
    await step.think(DAY_MS / 3);
  },
};
