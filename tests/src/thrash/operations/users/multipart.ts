import type { Upload } from '../../access/s3_uploads.js';
import { HOT_FILES, LARGE_FILE, bytesOf, treeWith, type ModelFile } from '../../model/files.js';
import { Violation } from '../../model/violation.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';
import type { Step } from '../step.js';
import { FileActions } from './file_actions.js';

/** The least that S3 allows. */
const PART_BYTES = 5 << 20;

/** Sends the parts in any order, and some twice: first with bytes that the model does not know. Returns their ETags. */
async function sendParts(world: World, step: Step, upload: Upload, file: ModelFile, data: Buffer): Promise<string[]> {
  const etags: string[] = [];
  const left = Array.from({ length: Math.ceil(data.length / PART_BYTES) }, (_, i) => i);
  while (left.length > 0) {
    const [i = 0] = left.splice(step.random.below(left.length), 1);
    const send = (whole: Buffer): Promise<string> =>
      world.s3.uploads.putPart(upload, i + 1, whole.subarray(i * PART_BYTES, (i + 1) * PART_BYTES));
    if (step.oneIn(4)) await send(bytesOf(file, world.nextStamp()));
    etags[i] = await send(data);
    await step.think(500);
  }
  return etags;
}

/** Uploads a file that others use too. Its bytes appear only with the completion, and never after an abort. */
export const multipart: Operation = {
  name: 'multipart',
  role: 'user',
  async run(world, step) {
    const { uploads } = world.s3;
    const file = world.configuration.isPoolSmall || step.oneIn(2) ? step.pick(HOT_FILES) : LARGE_FILE;
    const [stamp, startMs, actions] = [world.nextStamp(), world.nowMs(), new FileActions(world, world.s3, file)];
    const data = bytesOf(file, stamp);
    let upload: Upload = { key: file.path, id: '' };
    let etags: string[] = [];
    const expectListed = async (isListed: boolean): Promise<void> => {
      const isRight = (await uploads.list()).some(({ id }) => id === upload.id) === isListed;
      if (isRight || world.wasRolledBackSince(startMs)) return;
      throw new Violation('wrong data', `the ${isListed ? 'open' : 'ended'} upload of ${file.path} is ${isListed ? 'not ' : ''}listed`);
    };
    const isSent = await actions.attempt('upload', async () => {
      upload = await uploads.create(file.path);
      etags = await sendParts(world, step, upload, file, data);
      await expectListed(true);
    });
    if (!isSent) return;
    const complete = async (): Promise<boolean> => {
      const id = await uploads.complete(upload, etags);
      if (id !== undefined) world.versions.saw(file.path, id, data);
      return true;
    };
    const hasEnded = step.oneIn(4)
      ? await actions.attempt('upload', () => uploads.abort(upload))
      : await actions.change('replace', treeWith(file, stamp), complete);
    if (hasEnded) await actions.attempt('upload', () => expectListed(false));
    await new FileActions(world, step.pick(world.clients), file).read();
    await step.think(2000);
  },
};
