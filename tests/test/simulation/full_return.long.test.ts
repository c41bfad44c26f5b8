import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const PROGRAM = fileURLToPath(new URL('../../src/simulation/full_return.js', import.meta.url));

it('reintegrates a rank that is full of stale replicas at the first attempt, which does not erase it', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM]);
  expect(JSON.parse(stdout)).toEqual({ reintegrations: 1, wrongValues: 0 });
});
