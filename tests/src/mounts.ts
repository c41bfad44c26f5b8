import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';

import { WORKSPACE } from './commands.js';
import type { TempSystem } from './temp_system.js';

const DFUSE = join(WORKSPACE, 'apps/dfuse/bin/dfuse.mjs');

/** Why nothing can be mounted here; undefined: it can. */
export function mountObstacle(): string | undefined {
  if (!existsSync('/dev/fuse')) return 'there is no /dev/fuse';
  return process.getuid?.() === 0 || isInstalled('fusermount3') ? undefined : 'fusermount3 is not installed';
}

export function isInstalled(program: string): boolean {
  return (process.env['PATH'] ?? '').split(':').some((folder) => existsSync(join(folder, program)));
}

/** A test that needs programs of other packages: skipped with the name of the one that is missing. */
export function itWith(...programs: readonly string[]) {
  const missing = programs.find((program) => !isInstalled(program));
  if (missing === undefined) return it;
  return (name: string, ..._: unknown[]): void => it.skip(`${name}: not here, ${missing} is not installed`, () => undefined);
}

/** Mounts with a `dfuse` of its own, and waits until the folder shows what is in it. `words` follow the folder. */
export async function mountAt(
  temp: TempSystem,
  directory: string,
  words: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<ChildProcess> {
  await mkdir(directory, { recursive: true });
  const child = spawn(process.execPath, [DFUSE, '-f', directory, ...words], {
    // as `npm start` does: it is to end with its parent, and otherwise when it is told to
    env: { ...process.env, NODE_OPTIONS: '', DAOS_PARENT_WATCH: '1', DAOS_AGENT_DRPC_DIR: temp.system.agentDir, ...env },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await new Promise<void>((resolve, reject) => {
    child.stdout?.once('data', () => resolve());
    child.once('exit', (code) => reject(new Error(`dfuse ended with ${code}`)));
  });
  return child;
}

export async function ended(child: ChildProcess): Promise<number | null> {
  return child.exitCode ?? new Promise((resolve) => child.once('exit', resolve));
}

/** Changes the lock of a file that this process has open. */
export async function lockOpen(file: FileHandle, change: '-s' | '-u'): Promise<void> {
  const [code] = (await once(spawn('flock', [change, '3'], { stdio: ['ignore', 'ignore', 'inherit', file.fd] }), 'exit')) as [number];
  expect(code).toBe(0);
}
