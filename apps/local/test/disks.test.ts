import { cpSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { assemble, type DiskOptions } from '../src/disks/assembly.js';
import { DiskChanges } from '../src/disks/changes.js';
import type { DiskServers } from '../src/disks/disk_servers.js';
import { DiskSet } from '../src/disks/disk_set.js';
import { decodeLabel, encodeLabel, labelPath, type Membership } from '../src/disks/label.js';
import { diskTierBytes, firstTierBytes } from '../src/disks/layout.js';
import { newMembership, resumedWithout, shareCount, slotsOf, successorOf, upgraded } from '../src/disks/membership.js';
import { absentMount } from '../src/disks/paths.js';
import { readRecord, recordPath } from '../src/disks/record.js';
import { diskReport } from '../src/disks/report.js';
import { inDiskTerms } from '../src/disks/wording.js';
import { LABEL_V1, LABEL_V2, RECORD_V1 } from './disk_samples.js';

let root: string;
const at = (name: string): string => join(root, name);

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'daos-disks-'));
  for (const name of ['a', 'b', 'c', 'd', 'dir', 'other', 'third']) mkdirSync(at(name));
});
afterEach(() => rmSync(root, { recursive: true }));

const find = (names: string, dir = 'dir', options: DiskOptions = {}) => assemble(at(dir), { disks: names.split(' ').map(at), ...options });
const placesOf = async (...args: Parameters<typeof find>) => (await find(...args)).places.map((place) => place && basename(place.path));
const empty = (name: string): void => readdirSync(at(name)).forEach((each) => rmSync(join(at(name), each), { recursive: true }));

async function create(names: string, dir = 'dir', phase: Membership['phase'] = 'ready'): Promise<DiskSet> {
  const set = new DiskSet(at(dir), await find(names, dir));
  for (const slot of set.slots) {
    const path = set.name(slot);
    for (const part of ['scm/superblock', 'data']) mkdirSync(join(path, 'engine', part), { recursive: true });
    await set.writeLabel(path, set.member(slot));
    set.attach(slot, path);
  }
  await set.commit({ phase });
  set.close();
  return set;
}

async function resume(name: string, slot: number, dir: string): Promise<void> {
  const set = new DiskSet(at(dir), await find(name, dir, { degraded: true }));
  set.attach(slot, at(name));
  await set.commit(resumedWithout(set.membership, [1 - slot]));
  set.close();
}

describe('the label of a disk', () => {
  it('is read in version 1, as is the record of the directory', () => {
    const { membership, files } = decodeLabel(LABEL_V1);
    expect([membership.members.map(({ state }) => state), files]).toEqual([['active', 'lost', 'new'], { 'certs/admin.key': 'key' }]);
    writeFileSync(recordPath(root), RECORD_V1);
    expect(readRecord(root)).toMatchObject({ membership, places: [{ mountPoint: '/mnt/a' }, null, null], servers: [{ port: 10_001 }] });
  });

  it('is read in version 2, which is written only after a replacement has begun', () => {
    const label = decodeLabel(LABEL_V2);
    const { membership } = label;
    expect([slotsOf(membership), shareCount(membership), successorOf(membership, 1)]).toEqual([[1, 2, 3, 4], 2, 4]);
    expect([label, decodeLabel(LABEL_V1)].map((each) => JSON.stringify(JSON.parse(encodeLabel(each))))).toEqual([LABEL_V2, LABEL_V1]);
  });

  it('of a disk that 0.7.0 was filling in the slot of another makes it an ordinary one', () => {
    const { members, ...rest } = decodeLabel(LABEL_V1).membership;
    const filling = { ...rest, members: members.with(1, { ...members[1]!, state: 'filling' }) };
    expect(upgraded(filling).members.map(({ state }) => state)).toEqual(['active', 'active', 'new']);
  });

  it.each(seedsOf('disks', 2))('is refused with any changed or missing character (seed %s)', (seed) => {
    const random = seededRandom(seed);
    for (let round = 0; round < 200; round++) {
      const index = random.below(LABEL_V1.length);
      const flipped = String.fromCharCode(LABEL_V1.charCodeAt(index) ^ (1 << random.below(7)));
      expect(() => decodeLabel(LABEL_V1.slice(0, index) + flipped + LABEL_V1.slice(index + 1))).toThrow(/damaged|upgrade/);
      expect(() => decodeLabel(LABEL_V1.slice(0, index))).toThrow(/damaged/);
    }
  });

  it('names no file outside the directory', () => {
    expect(() => decodeLabel(encodeLabel({ ...decodeLabel(LABEL_V1), files: { 'certs/../../x': '' } }))).toThrow(/damaged/);
  });

  it('is not written to a disk that has vanished', async () => {
    const set = await create('a b c');
    for (const slot of set.slots) set.attach(slot, set.name(slot));
    empty('b');
    await set.commit();
    expect([set.attached, readdirSync(at('b'))]).toEqual([[0, 2], []]);
    set.close();
  });
});

describe('the directories of a start', () => {
  it.each<[string, DiskOptions, RegExp]>([
    ['a', {}, /at least twice/],
    ['a link', {}, /same directory/],
    ['a link/below', {}, /inside the disk/],
    ['a dir', {}, /outside the disks/],
    ['a nowhere', {}, /does not exist/],
    ['a d', {}, /other files, such as "photo"/],
    ['a d/photo', {}, /not a directory/],
    ['a b', { degraded: true }, /mount them/],
    ['a b', { targets: 2 }, /omit --targets/],
    ['a b c', { engines: 2 }, /omit --servers and --engines/],
    ['a b c', { erasureCode: true }, /needs 4 disks/],
  ])('make no system of %s with %j', async (names, options, message) => {
    symlinkSync(at('a'), at('link'));
    mkdirSync(at(names.includes('below') ? 'a/below' : 'a/lost+found'));
    writeFileSync(at('d/photo'), '');
    await expect(find(names, 'dir', options)).rejects.toThrow(message);
  });

  it('are recognized in any order, under other paths, and without the record', async () => {
    await create('a b c');
    renameSync(at('a'), at('x'));
    expect(await placesOf('c x b')).toEqual(['x', 'b', 'c']);
    expect(await placesOf('d c x', 'other')).toEqual(['x', 'd', 'c']);
    expect(await placesOf('c x', 'other')).toEqual(['x', null, 'c']);
  });

  it('include a remembered disk that the command line lacks', async () => {
    await create('a b c');
    expect(await placesOf('a d c')).toEqual(['a', 'b', 'c']);
  });

  it('are new after an interrupted first start, but not when all are unmounted', async () => {
    await create('a b', 'dir', 'creating');
    expect((await create('a b c')).slots).toHaveLength(3);
    for (const name of 'abc') empty(name);
    await expect(find('a b c')).rejects.toThrow(/nothing was formatted/);
    writeFileSync(recordPath(at('dir')), '');
    await expect(find('a b c')).rejects.toThrow(/nothing was formatted/);
  });

  it('are not new when their labels are damaged', async () => {
    await create('a b');
    for (const name of 'ab') writeFileSync(labelPath(at(name)), '');
    await expect(find('a b', 'other')).rejects.toThrow(/is damaged/);
  });

  it('are refused with a copy, or a disk of another system', async () => {
    await Promise.all([create('a b'), create('c d', 'other')]);
    cpSync(at('a'), at('x'), { recursive: true });
    await expect(find('a b x')).rejects.toThrow(/copies of one disk/);
    await expect(find('c d')).rejects.toThrow(/another system/);
    await expect(find('a d', 'third')).rejects.toThrow(/different systems/);
  });

  it('prefer the disk that was resumed, and are refused when both were', async () => {
    await create('a b');
    await resume('b', 1, 'dir');
    expect((await find('b a', 'other')).membership.members).toMatchObject([{ state: 'lost' }, { state: 'active' }]);
    await expect(resume('a', 0, 'dir')).rejects.toThrow(/lacks the writes/);
    await resume('a', 0, 'other');
    for (const dir of ['dir', 'other', 'third']) await expect(find('a b', dir)).rejects.toThrow(/cannot be merged/);
  });

  it('are not on a mount point that is bare', () => {
    writeFileSync(at('fstab'), `# /dev/sdb ${at('b')} ext4\nUUID=1 ${at('my\\040disk')} ext4 nofail 0 2\n/dev/sda / ext4\n`);
    expect(['my disk/daos', 'b'].map((name) => absentMount(at(name), '/', at('fstab')))).toEqual([at('my disk'), undefined]);
    expect(absentMount(at('b'), at('b'))).toBe(at('b'));
  });
});

describe('a set of disks', () => {
  it.each([
    [2, false, 1],
    [3, false, 1],
    [5, false, 0.5],
    [4, true, 0.5],
    [7, true, 0.25],
  ])('of %i, with erasure code: %s, gives each %d of the size', (count, erasureCode, share) => {
    const [, data] = diskTierBytes(10n ** 12n, newMembership(count, 1, erasureCode));
    expect(Number(data) / 1e12 / share).toBeCloseTo(1.05, 1);
  });

  it('refuses a size that a disk cannot hold', () => {
    expect(() => firstTierBytes(10n ** 15n, newMembership(2, 1, false), [at('a'), at('b')])).toThrow(/a --size below/);
  });

  it('stands for its ranks and ports in the messages of the servers', async () => {
    const { membership, places } = await create('a b');
    const record = {
      membership: { ...membership, members: membership.members.map((member, slot) => ({ ...member, rank: 5 - slot })) },
      places,
      servers: [{ port: 7, engines: [] }],
    };
    expect(inDiskTerms('rank 4, ranks 5,4, rank 45, 127.0.0.1:7, 127.0.0.1:71', record)).toBe(
      `disk ${at('b')}, disks ${at('a')} and ${at('b')}, rank 45, disk ${at('a')}, 127.0.0.1:71`,
    );
  });

  it('names a new disk that fails while it is filled, and the remedy', async () => {
    const set = await create('a b c');
    set.membership.members[2] = { ...set.member(2), state: 'filling', rank: 2 };
    const ignore = (): void => undefined;
    const changes = new DiskChanges(
      { set, connect: () => Promise.reject(new Error('rank 2 is Excluded')) } as unknown as DiskServers,
      ignore,
      ignore,
    );
    await expect(changes.fill(2)).rejects.toThrow(/^disk \S+\/c is Excluded$/);
    set.detach(2, 'it is read-only');
    await expect(changes.fill(2)).rejects.toThrow(/\/c has failed: it is read-only.* disk replace \S+\/c /);
  });

  it('reports a missing disk of a stopped mirror, with the command that resumes it', async () => {
    await create('a b');
    empty('a');
    expect(await diskReport(at('dir'), undefined)).toMatchObject({
      disks: [{ state: 'missing', free_bytes: null }, { state: 'stopped' }],
      failures_tolerated: 0,
      next: `daos_local start --dir ${at('dir')} --disk ${at('b')} --degraded`,
    });
  });
});
