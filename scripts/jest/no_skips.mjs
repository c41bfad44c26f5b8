// @ts-check
// Tests skip themselves where a program, a privilege or /dev/fuse is missing. CI must have all of those, so with DAOS_TEST_NO_SKIPS=1
// this reporter fails a run in which a test was skipped.

/** Suites for features of the CPU and the kernel, which cannot be installed. */
const OPTIONAL = /\/packages\/native\/dist\/test\/(checksum|uring)\.test\.js$/;

export default class NoSkips {
  /** @type {string[]} */
  #skipped = [];

  /**
   * @param {{ path: string }} file
   * @param {{ testResults: { status: string, fullName: string }[] }} result
   */
  onTestFileResult({ path }, { testResults }) {
    if (process.env['DAOS_TEST_NO_SKIPS'] !== '1' || OPTIONAL.test(path)) return;
    for (const { status, fullName } of testResults) if (status === 'pending') this.#skipped.push(`SKIPPED ${path}: ${fullName}\n`);
  }

  /** @returns {void} */
  onRunComplete() {
    process.stderr.write(this.#skipped.join(''));
  }

  /** @returns {Error | undefined} */
  getLastError() {
    return this.#skipped.length > 0 ? new Error(`${this.#skipped.length} tests were skipped`) : undefined;
  }
}
