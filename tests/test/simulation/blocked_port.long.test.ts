import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const PROGRAM = fileURLToPath(new URL('../../src/simulation/blocked_port.js', import.meta.url));

it('excludes a rank whose target port is blocked, also if only a client sends to it', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM]);
  expect(JSON.parse(stdout)).toEqual([0, 1, 2].map((rank) => ({ write: 'succeeded', disabledRanks: `[${rank}]` })));
});
