import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const PROGRAM = fileURLToPath(new URL('../../src/simulation/blocked_undo.js', import.meta.url));

it.each([
  ['before', ['--early']],
  ['after', []],
])('completes an undo that begins %s the return of the rank that a faulty device waits for', async (_, flags) => {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, ...flags]);
  expect(JSON.parse(stdout)).toEqual({ reads: [['stable'], ['stable']] });
});
