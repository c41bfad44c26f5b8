import { AssertionError, getLogger } from '@daos/gurt';

const log = getLogger('server');

/**
 * Ends this process at once when an error is a broken invariant: with a state that nobody understands, the next change might
 * damage what is stored. daos_server starts the engine again, which goes on from the last batch that was stored whole. Other
 * errors are left to the caller.
 */
export function endIfBroken(error: unknown): void {
  if (!(error instanceof AssertionError)) return;
  log.crit(`assertion failed, terminating the engine: ${error.stack ?? error.message}`);
  // in every thread this is the only way that no other one goes on meanwhile
  process.kill(process.pid, 'SIGKILL');
}
