import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { poolCreate, storageFormat, systemQuery } from '@daos/control';

import { expectArrival } from '../src/harness/mounts/arrival.js';
import { METADATA_TIER, TierDirectory } from '../src/harness/tier_directory.js';
import { TestSystem } from './server_harness.js';

const LABEL = 'daos-device 1 11111111-2222-4333-8444-555555555555\n';

let leader: TestSystem;
let other: TestSystem;
let copy: TestSystem;
beforeEach(async () => {
  [leader, other, copy] = await Promise.all([TestSystem.create(), TestSystem.create(), TestSystem.create()]);
  other.leaderPort = leader.port;
  for (const system of [leader, other]) {
    await system.start({ autoFormat: true });
    await logged(system, 'all 1 engines');
  }
});
afterEach(async () => {
  for (const system of [copy, other, leader]) await system.remove();
});

const logged = (system: TestSystem, text: string, times = 1) => system.waitFor(() => system.logText().split(text).length > times);
const members = async () => (await systemQuery(leader.client)).members.map(({ uuid, state }) => [uuid, state]);
const data = (...names: string[]) => join(other.dir, 'engine0', 'data', ...names);

/** Restarts a server without its metadata tier, and returns what mounts that. */
async function startWithoutDisk(system: TestSystem): Promise<() => void> {
  await system.stop();
  renameSync(system.mount(), join(system.dir, 'disk'));
  mkdirSync(system.mount());
  await system.start();
  await logged(system, `Metadata format required on instance 0; if this engine has run before, check that the disk of ${system.mount()}`);
  return () => {
    renameSync(system.mount(), join(system.dir, 'covered'));
    renameSync(join(system.dir, 'disk'), system.mount());
  };
}

async function replaceOther(): Promise<() => void> {
  writeFileSync(data('device'), LABEL);
  const mount = await startWithoutDisk(other);
  await storageFormat(leader.client, { hosts: [other.address], replace: true });
  await logged(other, 'all 1 engines', 2);
  return mount;
}

describe('a disk that is mounted late', () => {
  it.each([false, true])('brings back the system database (formatted meanwhile: %s)', async (isFormatted) => {
    const before = await members();
    rmSync(join(leader.dir, 'engine0', 'data'), { recursive: true });
    const mount = await startWithoutDisk(leader);
    if (isFormatted) await storageFormat(leader.client).then(() => logged(leader, 'all 1 engines', 2));
    mount();
    await leader.waitJoined(2);
    expect(await members()).toEqual(before);
  });

  it('undoes a replacement, with the files of the data tier', async () => {
    const before = await members();
    const mount = await replaceOther();
    // The stored formats of 0.3.0.
    expect(readdirSync(data('daos_replaced'))).toEqual(['device', 'successor']);
    expect(readFileSync(data('daos_replaced', 'successor'), 'utf8')).toBe((await members())[1]?.[0]);
    mount();
    await logged(other, 'all 1 engines', 3);
    expect([await members(), readdirSync(data()), readFileSync(data('device'), 'utf8')]).toEqual([before, ['device'], LABEL]);
  });

  it('is refused once a pool uses the replacement', async () => {
    const mount = await replaceOther();
    const properties = [{ number: 1, value: { $case: 'strval' as const, value: 'tank' } }];
    await poolCreate(leader.client, { user: 'u@', userGroup: 'g@', ranks: [0, 1], properties, tierBytes: [2n ** 27n, 2n ** 30n] });
    mkdirSync(join(other.mount(), 'NEWBORNS'));
    await other.waitFor(() => !existsSync(data('daos_replaced')));
    mount();
    await logged(other, 'rank 1 belongs to UUID');
  });

  it('is not assumed while files are being copied into place', async () => {
    const hasArrived = await expectArrival(new TierDirectory(copy.mount(), METADATA_TIER), 'superblock');
    await other.stop();
    cpSync(other.mount(), copy.mount(), { recursive: true });
    expect(await hasArrived()).toBe(false);
  });
});

it('a hot copy of one server is refused, and its rank stays joined', async () => {
  const before = await members();
  for (const path of ['engine0', 'run/daos_server.pid']) cpSync(join(other.dir, path), join(copy.dir, path), { recursive: true });
  copy.leaderPort = leader.port;
  copy.fabricPort += 50;
  await copy.start();
  await logged(copy, `the storage of rank 1 is still in use at ${other.address}`);
  expect(await members()).toEqual(before);
});
