import { rollbackContainer } from '@daos/archive/internal';
import type { Container } from '@daos/client';
import { DaosError, type Epoch } from '@daos/common';
import { rootCause } from '@daos/control';
import { checkSnapshots } from '@daos/dfs/internal';

/** The servers take a second rollback through the same handle for a repetition of the first. */
const rollingBack = new WeakSet<Container>();

/** What `daos container rollback` does without `--force`. */
export async function rollBack(container: Container, snapshot: Epoch, signal: AbortSignal): Promise<void> {
  if (rollingBack.has(container)) throw new DaosError('BUSY', 'a rollback through this handle is running');
  rollingBack.add(container);
  try {
    await checkSnapshots(container, [snapshot], signal);
    await rollbackContainer(container, snapshot, {
      force: false,
      signal,
      progress: { objects: 0, bytes: 0 },
      notice: (text) => process.stderr.write(`libdaos: ${text}\n`),
    });
  } catch (error) {
    throw rootCause(error);
  } finally {
    rollingBack.delete(container);
  }
}
