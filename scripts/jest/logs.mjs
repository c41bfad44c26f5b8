// @ts-check
// Many tests provoke errors that the product logs. This reporter holds back the log lines that jest forwards from its workers, and prints
// them for a file that fails or never ends. Threads and child processes write to the descriptor, so no mock in a test would see them.
import { writeSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';

/** As `formatLogLine` of `@daos/gurt` writes it. */
const LOG_LINE = /^[A-Z ]{4} \d{4}\/\d\d\/\d\d [\d:.]+ .*\n/gm;
/** Of each file, the last ones are kept. */
const LINES_MAX = 2000;

export default class Logs {
  /**
   * By running file. Jest merges the output of its workers, so files that run at the same time share lines.
   * @type {Map<string, string[]>}
   */
  #lines = new Map();

  /** @returns {void} */
  onRunStart() {
    if (process.env['D_LOG_MASK']) return;
    // The default reporter has replaced this method too, and restores the original after the run.
    const write = process.stderr.write.bind(process.stderr);
    // Reporters write strings, and workers' output arrives in buffers.
    process.stderr.write = (chunk) => write(typeof chunk === 'string' ? chunk : this.#holdBack(chunk.toString()));
    process.on('exit', () => {
      for (const path of this.#lines.keys()) writeSync(2, this.#logOf(path));
    });
  }

  /** @param {{ path: string }} file */
  onTestFileStart({ path }) {
    this.#lines.set(path, []);
  }

  /**
   * @param {{ path: string }} file
   * @param {{ failureMessage?: string | null }} result
   */
  async onTestFileResult({ path }, { failureMessage }) {
    if (failureMessage) {
      // The last lines may still be in their pipe.
      await nextTurn();
      process.stderr.write(this.#logOf(path));
    }
    this.#lines.delete(path);
  }

  /**
   * @param {string} output
   * @returns {string} all but the log lines
   */
  #holdBack(output) {
    const logged = output.match(LOG_LINE) ?? [];
    for (const [path, lines] of this.#lines) this.#lines.set(path, [...lines, ...logged].slice(-LINES_MAX));
    return output.replace(LOG_LINE, '');
  }

  /** @param {string} path */
  #logOf(path) {
    const lines = this.#lines.get(path) ?? [];
    return lines.length > 0 ? `Logged while ${path} ran:\n${lines.join('')}\n` : '';
  }
}
