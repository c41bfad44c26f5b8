import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const PROGRAM = fileURLToPath(new URL('../../src/simulation/previous_leader.js', import.meta.url));
/** The first use of the previous release builds it. */
const TIMEOUT_MS = 600_000;

it(
  'a leader of the previous release commits no write without the upgraded server that has just returned',
  async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM]);
    expect(JSON.parse(stdout)).toEqual(['agree', 'agree', 'agree']);
  },
  TIMEOUT_MS,
);
