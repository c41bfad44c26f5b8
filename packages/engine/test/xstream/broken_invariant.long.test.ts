import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const SCRIPT = fileURLToPath(new URL('./broken_child.js', import.meta.url));

async function failAssertion(where: string): Promise<{ signal: unknown; said: string; log: string }> {
  const dir = mkdtempSync(join(tmpdir(), 'daos-broken-'));
  try {
    const log = join(dir, 'log');
    const child = spawn(process.execPath, [SCRIPT, dir, where], {
      // its threads are to run the modules themselves, not a bundle: the log names them
      env: { ...process.env, NODE_OPTIONS: '', D_LOG_FILE: log, D_LOG_MASK: 'INFO' },
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    let said = '';
    child.stdout.on('data', (text: Buffer) => (said += String(text)));
    const signal = await new Promise((resolve) => child.once('close', (_code, by) => resolve(by)));
    return { signal, said, log: readFileSync(log, 'utf8') };
  } finally {
    rmSync(dir, { recursive: true });
  }
}

describe('a failed assertion', () => {
  it.each(['system', 'operation', 'background', 'caught in a target', 'caught in a helper', 'caught after another engine has stopped'])(
    'ends the engine, and the log says where it is: %s',
    async (where) => {
      const { signal, said, log } = await failAssertion(where);
      expect([signal, said]).toEqual(['SIGKILL', '']);
      expect(log).toContain('assertion failed, terminating the engine: AssertionError: two and two are five');
      expect(log).toMatch(/broken_module\.[jt]s/);
    },
  );

  it('is only thrown in a program whose engines have stopped, or have failed to start', async () => {
    expect(await failAssertion('after the stop')).toMatchObject({ signal: null, said: 'survived' });
  });
});
