import { fileURLToPath } from 'node:url';

import { envUnsigned } from '@daos/gurt';
import { SmallDisk, whyNoDisk, type SmallFileSystem } from '@daos/gurt/testing';

const PROGRAM = fileURLToPath(new URL('./full_disk_program.js', import.meta.url));
const RESTART_PROGRAM = fileURLToPath(new URL('./full_disk_restart_program.js', import.meta.url));
/** A system wants room for an engine; what is not written takes none of this machine's disk. */
const DISK_BYTES = 6 * 2 ** 30;
/** DAOS_TEST_DISK_ROUNDS: see the tests of the pool. */
const isLong = envUnsigned('DAOS_TEST_DISK_ROUNDS') !== undefined;

interface Report {
  readonly refusals: readonly string[];
  readonly written: number;
  readonly backMs: number;
}

describe('a system whose disk others fill', () => {
  for (const kind of (isLong ? ['ext4', 'xfs', 'btrfs'] : ['ext4']) satisfies SmallFileSystem[]) {
    const name = `lets clients in, reads, removes and says what is full, and goes on when there is room (${kind})`;
    const reason = whyNoDisk(kind);
    if (reason !== undefined) {
      it.skip(`${name}: ${reason.trim()}`, () => undefined);
      continue;
    }
    it(name, () => {
      const disk = new SmallDisk(kind, DISK_BYTES);
      try {
        const { status, stdout, stderr } = disk.run(process.execPath, [PROGRAM, disk.mounted, isLong ? '8000' : '2000']);
        if (status !== 0) throw new Error(`the program ended with ${status}: ${stderr}`);
        const report = JSON.parse(stdout) as Report;
        expect(report).toMatchObject({ read: { result: true }, removed: {}, wrong: [], sameEngines: true, orderly: true });
        expect(report).toMatchObject({ reason: expect.stringMatching(/^engine is rejecting updates: .*is full/) as string });
        expect(report).not.toMatchObject({ removed: { refusal: expect.anything() as string } });
        expect(report).not.toHaveProperty('died');
        for (const refusal of report.refusals) expect(refusal).toMatch(/^DER_NOSPACE.*(remove files|is full)/);
      } finally {
        disk.remove();
      }
    });

    // a full btrfs rejects even overwrites of reserved blocks, as the runbook says
    if (kind === 'btrfs') continue;
    it(`starts, adopts pool maps, reads and deletes without a free block (${kind})`, () => {
      const disk = new SmallDisk(kind, 3 * DISK_BYTES);
      try {
        const { status, stdout, stderr } = disk.run(process.execPath, [RESTART_PROGRAM, kind, disk.mounted, disk.besides]);
        if (status !== 0) throw new Error(`the program ended with ${status}: ${stdout}${stderr}`);
        expect(stdout.trimEnd().split('\n')).toEqual([
          'after a restart: 30',
          'without a rank: 30',
          'after many clients: 30',
          'after a removal: 29',
          'after a crash: 29',
          'files of shards after the pool was destroyed: 0',
          'without a reserve: the file system is full: free up space or enlarge it',
        ]);
      } finally {
        disk.remove();
      }
    });
  }
});
