import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const MAIN = fileURLToPath(new URL('../../src/simulation/main.js', import.meta.url));
export const SEED_MS_MAX = 120_000;

/** Runs the simulation in a process of its own, because it fails a seed on any unhandled rejection. */
export function simulate(...args: string[]): Promise<{ status: unknown; lines: string[] }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [MAIN, ...args], (error, stdout, stderr) => {
      resolve({ status: error?.code ?? 0, lines: `${stdout}${stderr}`.split('\n') });
    });
  });
}
