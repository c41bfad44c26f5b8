import { getLogger, type AssertionError } from '@daos/gurt';
import { setAssertionHandler } from '@daos/gurt/internal';

const log = getLogger('server');

/** Engines that run in this thread. A test may start several. */
let engineCount = 0;

/**
 * Makes every failed assertion in this thread end the process, whatever would catch it. The result undoes that, for a thread that
 * outlives its engine; call it once.
 */
export function makeAssertionsFatal(): () => void {
  engineCount++;
  setAssertionHandler(terminate);
  return () => {
    if (--engineCount === 0) setAssertionHandler(undefined);
  };
}

/**
 * With a state that nobody understands, the next change might damage what is stored. daos_server restarts the engine, which recovers
 * the last batch that was stored whole.
 */
export function terminate(error: AssertionError): void {
  try {
    log.crit(`assertion failed, terminating the engine: ${error.stack ?? error.message}`);
  } finally {
    // unlike `exit`, this stops all threads at once, from any of them
    process.kill(process.pid, 'SIGKILL');
  }
}
