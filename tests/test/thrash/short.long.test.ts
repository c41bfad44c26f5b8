import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import { WORKSPACE } from '../../src/commands.js';

it('three minutes of the thrasher find no fault', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'daos-thrashed-'));
  const args = [join(WORKSPACE, 'tests/dist/src/thrash/main.js'), '--seed', '11', '--minutes', '3', '--dir', dir];
  const child = spawn(process.execPath, args, { env: { ...process.env, NODE_OPTIONS: '' }, stdio: ['ignore', 'pipe', 'inherit'] });
  const [output] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  expect(output).toMatch(/of which 0 failed/);
  expect(child.exitCode).toBe(0);
  rmSync(dir, { recursive: true });
}, 1_200_000);
