import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const CHILD = fileURLToPath(new URL('./full_disk_child.js', import.meta.url));
/** Of 512 bytes: no file gets larger. The log stays below, the index does not. */
const FILE_BLOCKS_MAX = 4096;

describe('a process whose index file can grow no more', () => {
  it('takes no more modifications, goes on, and has what was acknowledged', async () => {
    const dir = await mkdtemp(join(tmpdir(), 'umem-full-'));
    try {
      const limited = `ulimit -f ${FILE_BLOCKS_MAX}; exec "$0" "$@"`;
      const { stdout } = await promisify(execFile)('sh', ['-c', limited, process.execPath, CHILD, dir]);
      expect(stdout).toBe('refused, all there');
    } finally {
      await rm(dir, { recursive: true, force: true });
    }
  });
});
