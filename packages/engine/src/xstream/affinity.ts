import { errorMessage, getLogger } from '@daos/gurt';
import { pinProcess, pinThread } from '@daos/native/internal';

const log = getLogger('server');

/** A failure is only logged: the cpuset may have changed since daos_server chose them. */
export async function pin(subject: 'engine' | 'target', cpus: readonly number[]): Promise<void> {
  try {
    if (subject === 'engine') await pinProcess(cpus);
    else pinThread(cpus);
  } catch (error) {
    log.warn(`cannot pin this ${subject} to CPUs ${cpus.join()} (${errorMessage(error)}); restart daos_server to choose them again`);
  }
}
