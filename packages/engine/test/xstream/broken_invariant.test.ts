import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const SCRIPT = fileURLToPath(new URL('./broken_child.js', import.meta.url));

describe('a broken invariant', () => {
  const places = ['system', 'target', 'operation', 'background'];
  it.each(places)('ends the engine instead of being answered, and the log tells where it is: %s', async (where) => {
    const dir = mkdtempSync(join(tmpdir(), 'daos-broken-'));
    try {
      const log = join(dir, 'log');
      const child = spawn(process.execPath, [SCRIPT, dir, where], {
        // its threads are to run the modules themselves, not a bundle: the log names them
        env: { ...process.env, NODE_OPTIONS: '', D_LOG_FILE: log, D_LOG_MASK: 'ERR' },
        stdio: ['ignore', 'pipe', 'ignore'],
      });
      let said = '';
      child.stdout.on('data', (text: Buffer) => (said += String(text)));
      const signal = await new Promise((resolve) => child.once('exit', (_code, by) => resolve(by)));
      expect([signal, said]).toEqual(['SIGKILL', '']);
      const text = readFileSync(log, 'utf8');
      expect(text).toContain('assertion failed, terminating the engine: AssertionError: two and two are five');
      expect(text).toMatch(/broken_module\.[jt]s/);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
});
