import { fileURLToPath } from 'node:url';

import { SmallDisk, whyNoDisk } from '@daos/gurt/testing';

const PROGRAM = fileURLToPath(new URL('./full_disk_program.js', import.meta.url));

(whyNoDisk('tmpfs') === undefined ? it : it.skip)('a Raft log reuses its two files while the disk is full', () => {
  const disk = new SmallDisk('tmpfs', 2 ** 20);
  try {
    expect(disk.run(process.execPath, [PROGRAM, disk.mounted])).toMatchObject({ status: 0, stdout: '600', stderr: '' });
  } finally {
    disk.remove();
  }
});
