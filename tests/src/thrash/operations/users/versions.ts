import type { S3Version } from '../../../s3_versions.js';
import { HOT_FILES, VERSIONED_FILES, bytesOf } from '../../model/files.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';

/** Adds, deletes and restores versions of keys that only S3 changes, and reads the old versions of the files that all users share. */
export const versions: Operation = {
  name: 'versions',
  role: 'user',
  isRisky: true,
  applies: ({ hasVersions }) => hasVersions,
  async run(world, step) {
    const bucket = world.s3.bucket('home');
    const action = step.pick(['replace', 'replace', 'replace', 'mark', 'remove', 'read', 'read']);
    const file = step.pick(action === 'read' && step.oneIn(2) ? HOT_FILES : VERSIONED_FILES);
    const { path } = file;
    const some = async (): Promise<S3Version | undefined> => {
      const { versions: listed } = await bucket.page({ prefix: path, 'max-keys': '4' });
      return listed.length > 0 ? step.pick(listed) : undefined;
    };
    await world.request(`s3 ${action === 'mark' ? 'remove' : action} ${path}`, async () => {
      if (action === 'replace') {
        const data = bytesOf(file, world.nextStamp());
        const id = await bucket.put(path, data);
        world.versions.saw(path, id, data);
        world.versions.added(path, id);
        world.log(`${path} has the version ${id}`);
      } else if (action === 'mark') world.versions.added(path, await bucket.delete(path));
      else {
        const version = await some();
        if (version) await (action === 'read' ? readVersion(world, 'home', version) : removeVersion(world, version));
      }
    });
    await step.think(400);
  },
};

/** Returns whether it has data. */
export async function readVersion(world: World, container: string, { key, id }: S3Version): Promise<boolean> {
  const found = await world.s3.bucket(container).get(key, id);
  if (found) world.versions.saw(key, id, found.body);
  return found !== undefined;
}

async function removeVersion(world: World, { key, id }: S3Version): Promise<void> {
  const succeeded = world.versions.deleting(id);
  world.log(`${key} loses the version ${id}`);
  await world.s3.bucket('home').delete(key, id);
  succeeded();
}
