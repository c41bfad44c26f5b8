// Runs one suite with given seeds in processes of its own, all of which end with it.
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { patternOf } from './suites.mjs';

const JEST = fileURLToPath(new URL('../../node_modules/.bin/jest', import.meta.url));
/** A suite that takes longer hangs. */
const RUN_MS_MAX = 15 * 60_000;
const OUTPUT_BYTES_MAX = 4 * 1024 * 1024;

export class SuiteRunner {
  /** Temporary files of the suites: one that is ended leaves some behind. */
  #temporary = mkdtempSync(join(tmpdir(), 'explore-'));
  #running;

  constructor(root) {
    this.root = root;
  }

  /** Resolves to `{ passed, output }`. */
  async run(suite, seed, seeds) {
    const seeded = { DAOS_SEED: String(seed), DAOS_SEEDS: String(seeds) };
    const child = spawn(process.execPath, ['--experimental-vm-modules', JEST, patternOf(suite)], {
      cwd: this.root,
      env: { ...process.env, ...seeded, DAOS_BUILT: '1', TMPDIR: this.#temporary, FORCE_COLOR: '0' },
      stdio: ['ignore', 'pipe', 'pipe'],
      // a group of its own, which can be ended as one
      detached: true,
    });
    this.#running = child;
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        if (output.length < OUTPUT_BYTES_MAX) output += text;
      });
    }
    const timer = setTimeout(() => {
      output += `\n● it did not end in ${RUN_MS_MAX / 60_000} minutes\n`;
      this.#end();
    }, RUN_MS_MAX);
    const status = await new Promise((resolve, reject) => child.once('error', reject).once('close', resolve));
    clearTimeout(timer);
    this.#running = undefined;
    // That is no failure of the seed, which would be kept.
    if (output.startsWith('No tests found')) throw new Error(`${suite.name} is not built`);
    return { passed: status === 0, output };
  }

  /** Ends what runs, at once, and removes what it left. */
  close() {
    this.#end();
    rmSync(this.#temporary, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
  }

  #end() {
    if (this.#running?.pid === undefined) return;
    try {
      process.kill(-this.#running.pid, 'SIGKILL');
    } catch (error) {
      if (error.code !== 'ESRCH') throw error;
    }
  }
}
