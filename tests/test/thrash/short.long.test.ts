import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import { WORKSPACE } from '../../src/commands.js';

async function thrash(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<{ output: string; status: number | null }> {
  const child = spawn(process.execPath, [join(WORKSPACE, 'tests/dist/src/thrash/main.js'), ...args], {
    env: { ...process.env, NODE_OPTIONS: '', ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [output] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  return { output, status: child.exitCode };
}

it('three minutes of the thrasher find no fault', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'daos-thrashed-'));
  const { output, status } = await thrash(['--seed', '11', '--minutes', '3', '--dir', dir]);
  expect(output).toMatch(/of which 0 failed/);
  expect(status).toBe(0);
  rmSync(dir, { recursive: true });
}, 1_200_000);

it('the build of an earlier release is no part of a seed, and cannot fail one', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'daos-thrashed-'));
  const notDirectory = join(dir, 'cache');
  writeFileSync(notDirectory, '');
  const { output, status } = await thrash(['--with', 'isPoolOld', '--minutes', '0.01', '--dir', dir], { XDG_CACHE_HOME: notDirectory });
  rmSync(dir, { recursive: true });
  expect(output).not.toContain('FAILED');
  expect(status).toBe(2);
});
