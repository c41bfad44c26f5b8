import { nextCommand, type Status } from '../src/commands/status.js';
import { SystemFolder } from '../src/folder.js';

const folder = new SystemFolder('/srv/daos');
const REFUSING: Status = {
  directory: folder.dir,
  serves: true,
  pid: 1,
  pool: { total_bytes: 100, free_bytes: 10 },
  problems: [{ text: 'writes on rank 0 fail with DER_NOSPACE', command: 'dmg pool query-targets --rank=0 tank' }] as Status['problems'],
};

describe('the next command after writes have failed for lack of space', () => {
  it('grows the pool while the disks have room', () => {
    expect(nextCommand(folder, REFUSING)).toMatch(/^daos_local resize SIZE --dir \/srv\/daos /);
  });

  it('shows the inodes of a full disk too, because it can have free space', () => {
    const disks = [{ path: '/mnt/a', state: 'full', free_bytes: 2 ** 30, total_bytes: 2 ** 31 }] as const;
    expect(nextCommand(folder, { ...REFUSING, disks })).toMatch(/^df .*iavail \/mnt\/a /);
  });
});
