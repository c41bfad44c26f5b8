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

/** Runs the seeds in one process, expects each to pass, and returns their traces. */
export async function expectToPass(seeds: readonly number[], ...options: string[]): Promise<string[]> {
  const { status, lines } = await simulate(...options, ...seeds.map(String));
  const failures = lines.filter((line) => !/^(seed \d+ passed|\d+ seeds passed|faults:|$)/.test(line));
  expect({ status, failures }).toEqual({ status: 0, failures: [] });
  const traces = lines.flatMap((line) => /^seed \d+ passed: trace \S+ \d+ events/.exec(line) ?? []);
  expect(traces).toHaveLength(seeds.length);
  return traces;
}
