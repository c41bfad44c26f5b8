// @ts-check
// Jest times out a test that awaits forever, but not one that blocks its thread. This reporter ends such a run and names the file.
import { readFileSync, readdirSync } from 'node:fs';

/** How long a file may go without finishing a test: longer than any timeout that a test asks for. */
const SILENCE_MS_MAX = Number(process.env['DAOS_TEST_SILENCE_MS'] ?? 16 * 60_000);

export default class Watchdog {
  /** @type {Map<string, NodeJS.Timeout>} */
  #timers = new Map();

  /** @param {{ path: string }} file */
  onTestFileStart({ path }) {
    const abort = () => {
      process.stderr.write(`\nFAIL ${path}: no test has finished for ${SILENCE_MS_MAX / 1000} s\n`);
      for (const pid of descendantsOf(process.pid)) kill(pid);
      process.exit(1);
    };
    this.#timers.set(path, setTimeout(abort, SILENCE_MS_MAX).unref());
  }

  /** @param {{ path: string }} file */
  onTestCaseResult({ path }) {
    this.#timers.get(path)?.refresh();
  }

  /** @param {{ path: string }} file */
  onTestFileResult({ path }) {
    clearTimeout(this.#timers.get(path));
    this.#timers.delete(path);
  }
}

/**
 * @param {number} pid
 * @returns {number[]}
 */
function descendantsOf(pid) {
  try {
    const lists = readdirSync(`/proc/${pid}/task`).map((thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8'));
    return (lists.join(' ').match(/\d+/g) ?? []).map(Number).flatMap((child) => [child, ...descendantsOf(child)]);
  } catch {
    // It has exited meanwhile.
    return [];
  }
}

/** @param {number} pid */
function kill(pid) {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'ESRCH') throw error;
  }
}
