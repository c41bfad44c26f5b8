import type { S3Version } from '../../s3_versions.js';
import { Violation } from '../model/violation.js';
import { readVersion } from '../operations/users/versions.js';
import type { World } from '../world.js';

/** Of each key, when a round has ended. */
const KEPT_VERSIONS_MAX = 5;

/** On a healthy and idle system: no version is lost or has returned, and each has its bytes. Then the oldest are deleted. */
export async function checkVersions(world: World): Promise<void> {
  const { versions, standby } = world;
  if (!world.configuration.hasVersions) return;
  if (standby) await checkCopy(world, 'standby', standby.startMs);
  const listed = await readAll(world, 'home');
  versions.settle(listed);
  const old = listed.filter(({ key }, i) => listed[i - KEPT_VERSIONS_MAX]?.key === key);
  const successes = old.map(({ id }) => versions.deleting(id));
  await world.s3.bucket('home').purge(old);
  for (const succeeded of successes) succeeded();
}

/** Of a copy of `home` that was begun at that time. */
export async function checkCopy(world: World, container: string, startMs: number): Promise<void> {
  if (world.configuration.hasVersions) world.versions.expectIn(container, await readAll(world, container), startMs);
}

export async function deleteAllVersions(world: World): Promise<void> {
  const bucket = world.s3.bucket('home');
  if (world.configuration.hasVersions) await bucket.purge((await bucket.list()).versions);
}

async function readAll(world: World, container: string): Promise<S3Version[]> {
  const { versions } = await world.s3.bucket(container).list({ 'max-keys': '25' });
  for (const [i, version] of versions.entries()) {
    const { key, id, isLatest, isMarker } = version;
    const flaw = (text: string): Violation => new Violation('wrong data', `the version ${id} of ${key} in ${container} ${text}`);
    if (isLatest !== (versions[i - 1]?.key !== key)) throw flaw(`is ${isLatest ? '' : 'not '}called the latest`);
    if (versions.findIndex((other) => other.key === key && other.id === id) < i) throw flaw('is listed twice');
    if (!isMarker && !(await readVersion(world, container, version))) throw flaw('is listed, and cannot be read');
  }
  return versions;
}
