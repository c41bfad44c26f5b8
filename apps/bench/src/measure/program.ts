import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

export type CommandLine = readonly [program: string, ...args: string[]];

export interface Limits {
  /** Of one program. */
  readonly timeoutSeconds: number;
  readonly signal: AbortSignal;
}

const STDERR_CHARS_MAX = 4096;

export function isInstalled(program: string): boolean {
  return (process.env['PATH'] ?? '').split(delimiter).some((directory) => existsSync(join(directory, program)));
}

/** Runs programs one after the other and discards their output. Throws, with its last error message, when one fails or times out. */
export async function runPrograms(commands: readonly CommandLine[], cwd: string, limits: Limits): Promise<void> {
  // After a failed spawn, its timeout would keep this process alive.
  if (!existsSync(cwd)) throw new Error(`${cwd} does not exist; check that --second names the same directory in another mount`);
  for (const command of commands) await runProgram(command, cwd, limits);
}

async function runProgram([program, ...args]: CommandLine, cwd: string, { timeoutSeconds, signal }: Limits): Promise<void> {
  const child = spawn(program, args, {
    cwd,
    env: environment(),
    stdio: ['ignore', 'ignore', 'pipe'],
    timeout: timeoutSeconds * 1000,
    signal,
    killSignal: 'SIGKILL',
  });
  let stderr = '';
  child.stderr.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-STDERR_CHARS_MAX)));
  const end = await new Promise<number | string | null>((resolve, reject) => {
    child.once('close', (code, name) => resolve(code ?? name));
    child.once('error', reject);
  });
  if (end === 0) return;
  if (child.killed) throw new Error(`${program} did not finish within ${timeoutSeconds} s; raise --timeout`);
  const message = stderr.trimEnd().split('\n').at(-1);
  throw new Error(`${program} ended with ${end}${message ? `: ${message}` : ''}`);
}

/** Without the user's git settings: they change what is measured, and `GIT_DIR` would redirect a commit to the user's repository. */
function environment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_'));
  return { ...Object.fromEntries(inherited), GIT_CONFIG_GLOBAL: '/dev/null', GIT_CONFIG_NOSYSTEM: '1' };
}
