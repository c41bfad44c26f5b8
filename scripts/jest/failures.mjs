// @ts-check
// A tier runs jest once per project, so a failure can be thousands of lines above the end. This reporter appends each one to the file
// that DAOS_TEST_FAILURES names, which is printed last.
import { appendFileSync } from 'node:fs';

const LINES_MAX = 25;

export default class Failures {
  #file = process.env['DAOS_TEST_FAILURES'];

  constructor() {
    // Some tests run jest themselves, and expect it to fail.
    delete process.env['DAOS_TEST_FAILURES'];
  }

  /**
   * @param {{ path: string }} file
   * @param {{ failureMessage?: string | null }} result
   */
  onTestFileResult({ path }, { failureMessage }) {
    if (!this.#file || !failureMessage) return;
    const lines = failureMessage.split('\n').filter((line) => line.trim() !== '');
    appendFileSync(this.#file, `FAIL ${path}\n${lines.slice(0, LINES_MAX).join('\n')}\n`);
  }
}
