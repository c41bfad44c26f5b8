import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';

import { sharingDevices, sharingSpace, type Host } from '../src/disks/devices.js';

const root = mkdtempSync(join(tmpdir(), 'devices-'));
/** Every directory has its own `st_dev`, as subvolumes do. */
const host: Host = { root, resolve: (path) => ({ path, device: path }) };
const mounts: string[] = [];

function put(path: string, content: string | { readonly link: string }): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  if (typeof content === 'string') writeFileSync(join(root, path), content);
  else symlinkSync(join(root, content.link), join(root, path));
}

function mount(directory: string, device: string, type = 'ext4', source = 'none'): void {
  mounts.push(`${mounts.length + 1} 1 ${device} / ${directory} rw shared:1 - ${type} ${source} rw\n`);
}

/** A block device or, as `disk/name`, a partition, with a file system at `/name`. */
function volume(path: string, ...lower: string[]): void {
  const device = `8:${mounts.length}`;
  put(`sys/devices/${path}/${path.includes('/') ? 'partition' : 'size'}`, '1\n');
  put(`sys/dev/block/${device}`, { link: `sys/devices/${path}` });
  for (const each of lower) put(`sys/devices/${path}/slaves/${basename(each)}`, { link: `sys/devices/${each}` });
  mount(`/${basename(path)}`, device);
}

function btrfs(directory: string, source: string, ...volumes: string[]): void {
  for (const each of volumes) put(`sys/fs/btrfs${directory}/devices/${basename(each)}`, { link: `sys/devices/${each}` });
  mount(directory, `0:${mounts.length}`, 'btrfs', source);
}

beforeAll(() => {
  mount('/bind\\040mount', '8:1');
  for (const path of 'sda/sda1 sda/sda2 sdb/sdb1 sdb/sdb2 sdc/sdc1 sdc/sdc2 sdd loop0 loop1 nvme0n1 nvme0n2'.split(' ')) volume(path);
  put('sys/devices/nvme0/model', '');
  for (const name of ['nvme0n1', 'nvme0n2']) put(`sys/devices/${name}/device`, { link: 'sys/devices/nvme0' });
  volume('dm-0', 'sdd');
  volume('dm-1', 'sdd');
  volume('md0', 'sda/sda2', 'sdb/sdb2');
  volume('md0/md0p1');
  volume('dm-2', 'md0/md0p1');
  put('sys/devices/dm-1/dm/name', 'vg-data\n');
  btrfs('/wide', '/dev/sdc2', 'sdb/sdb2', 'sdc/sdc2');
  btrfs('/mapped', '/dev/mapper/vg-data', 'dm-1');
  mount('/tank', '0:100', 'zfs', 'tank');
  mount('/tank/b', '0:101', 'zfs', 'tank/home/b');
  mount('/tank/other', '0:102', 'zfs', 'tank2/a');
  mount('/covered', '8:1');
  mount('/covered', '0:103', 'tmpfs');
  mount('/', '0:104', 'overlay');
  put('proc/self/mountinfo', mounts.join(''));
});
afterAll(() => rmSync(root, { recursive: true }));

describe('directories', () => {
  it.each([
    ['of one file system', '/sda1/a', '/sda1/b', true],
    ['of a bind mount and its source', '/bind mount/a', '/sda1', true],
    ['on subvolumes', '/wide/a', '/wide/b', true],
    ['on datasets of one ZFS pool', '/tank/a', '/tank/b', true],
    ['on partitions of one disk', '/sda1', '/sda2', false],
    ['on logical volumes of one disk', '/dm-0', '/dm-1', false],
    ['on a logical volume of an array, and on a disk of the array', '/dm-2', '/sdb1', false],
    ['on btrfs, and on the disk of its second device', '/wide', '/sdb1', false],
    ['on logical volumes with btrfs and ext4', '/mapped', '/dm-0', false],
    ['on namespaces of one NVMe drive', '/nvme0n1', '/nvme0n2', false],
  ])('%s fail together', (_, a, b, isSpaceShared) => {
    expect(sharingDevices([a, '/loop0', b], host)).toEqual([[a, b]]);
    expect(sharingSpace([a, '/loop0', b], host)).toEqual(isSpaceShared ? [[a, b]] : []);
  });

  it('on different disks, loop devices and pools do not', () => {
    const paths = ['/sda1', '/sda1x', '/wide', '/mapped', '/loop0', '/loop1', '/tank', '/tank/other', '/covered'];
    expect(sharingDevices(paths, host)).toEqual([]);
  });

  it('form one group through a volume that spans their disks', () => {
    expect(sharingDevices(['/sda1', '/dm-0', '/sdb1', '/dm-1', '/md0'], host)).toEqual([
      ['/sda1', '/sdb1', '/md0'],
      ['/dm-0', '/dm-1'],
    ]);
  });

  it('of this host are grouped, except for missing ones', () => {
    const paths = ['sys', 'proc', 'missing', 'gone'].map((name) => join(root, name));
    expect(sharingDevices(paths)).toEqual([paths.slice(0, 2)]);
  });
});
