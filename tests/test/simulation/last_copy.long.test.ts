import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const PROGRAM = fileURLToPath(new URL('../../src/simulation/last_copy.js', import.meta.url));

it('refuses to read a value whose last copy in service has gone back in time on a full disk, and names the rank', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM]);
  const { reads, rolledBack } = JSON.parse(stdout) as { reads: string[]; rolledBack: number[] };
  expect(reads.filter((result) => result !== 'new')).toEqual(['refused']);
  expect(rolledBack).toEqual([2]);
});
