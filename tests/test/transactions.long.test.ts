import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { until } from '@daos/gurt/testing';

import { TempSystem, WORKSPACE } from '../src/index.js';

/** The program of docs/getting-started/quickstart.md that moves amounts. */
async function documentedProgram(): Promise<string> {
  const document = await readFile(join(WORKSPACE, 'docs/getting-started/quickstart.md'), 'utf8');
  const [program] = [...document.matchAll(/```js\n([\s\S]*?)```/g)].map(([, code = '']) => code).filter((code) => code.includes('runTx'));
  if (!program) throw new Error('docs/getting-started/quickstart.md has no program with runTx');
  return program;
}

async function printed(child: ChildProcess, text: string, output: () => string): Promise<void> {
  while (!output().includes(text)) {
    if (child.exitCode !== null) throw new Error(`ended without "${text}":\n${output()}`);
    await Promise.race([once(child.stdout as NodeJS.ReadableStream, 'data'), once(child, 'exit')]);
  }
}

describe('transactions of many clients on the same two keys', () => {
  it('move every amount once, although the engine is killed meanwhile: the program of the quickstart', async () => {
    const temp = await TempSystem.start();
    let child: ChildProcess | undefined;
    try {
      const env = { ...process.env, NODE_OPTIONS: '', DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
      child = spawn(process.execPath, ['--input-type=module', '-e', await documentedProgram()], { cwd: WORKSPACE, env });
      let output = '';
      for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk: Buffer) => (output += chunk.toString()));
      const ended = once(child, 'close');
      await printed(child, 'moving', () => output);
      const [engine] = temp.system.enginePids();
      if (engine === undefined) throw new Error('no engine runs');
      await using daos = await daosInit({ agentDir: temp.system.agentDir });
      const accounts = await (await (await daos.poolConnect('tank')).contOpen('home', { mode: 'rw' })).kv('accounts');
      await until(async () => Number(await accounts.get('bert', { encoding: 'utf8' })) > 0);
      expect(child.exitCode).toBeNull();
      process.kill(engine, 'SIGKILL');
      await ended;
      expect(output).toBe('moving\n7900 + 2100 = 10000\n');
    } finally {
      child?.kill('SIGKILL');
      await temp.remove();
    }
  }, 180_000);
});
