import type { Container, Pool } from '@daos/client';
import { DaosError, isDaosError, type Epoch } from '@daos/common';
import { ContextError, describeError, rootCause } from '@daos/control';
import { UsageError, type VerbContext } from '@daos/control/cli';

import { interruptOnHangup } from '../hangup.js';
import { snapshotOf } from '../place.js';
import { withContainer, type ContainerTarget } from '../session.js';

type SnapshotWork<T> = (container: Container, epoch: Epoch, isTemporary?: true) => Promise<T>;

/**
 * Runs `work` on a snapshot of a container: the one that `--epc`, `--snap` or a mounted snapshot selects, or else a temporary one, which is destroyed
 * afterwards, however `work` ends. `mode` is the access that `work` needs.
 */
export async function atSnapshot<T>(
  context: VerbContext,
  target: ContainerTarget,
  work: SnapshotWork<T>,
  mode: 'ro' | 'rw' = 'ro',
): Promise<T> {
  const { epc, snap } = context.options as { epc?: Epoch; snap?: string };
  if (snap !== undefined) {
    if (epc !== undefined) throw new UsageError('--snap cannot be combined with --epc');
    return withContainer(context, target, mode, async (container) => work(container, await snapshotNamed(container, snap, context.signal)));
  }
  const given = epc ?? (target.place && snapshotOf(target.place));
  if (given !== undefined) {
    return withContainer(context, target, mode, async (container) => {
      if ((await container.listSnapshots({ signal: context.signal })).includes(given)) return work(container, given);
      const remedy = `daos container list-snap ${target.pool} ${target.container}`;
      throw new ContextError(`no snapshot ${epochText(given)} (see: ${remedy})`, new DaosError('NONEXIST'));
    });
  }
  const state = { isOpen: false };
  return withContainer(context, target, 'rw', (container, pool) => {
    state.isOpen = true;
    return atTemporarySnapshot(context, container, pool, work);
  }).catch((error: unknown) => {
    if (state.isOpen || mode === 'rw' || !isDaosError(rootCause(error), 'NO_PERM')) throw error;
    throw new ContextError('taking a snapshot needs write access (--epc reads an existing one)', error);
  });
}

/** The epoch of the snapshot that `--snap` names. */
export function snapshotNamed(container: Container, name: string, signal: AbortSignal): Promise<Epoch> {
  return container.findSnapshot(name, { signal }).catch((error: unknown) => {
    throw isDaosError(error, 'NONEXIST') ? new Error(`snapshot ${JSON.stringify(name)} not found`) : error;
  });
}

/** The epoch of a snapshot that is given by its name, or else by its epoch. */
export async function findSnapshot(container: Container, text: string, signal: AbortSignal): Promise<Epoch> {
  const all = await container.snapshots({ signal });
  const found = all.find(({ name }) => name === text) ?? all.find(({ epoch }) => [epochText(epoch), String(epoch)].includes(text));
  if (found) return found.epoch;
  throw new Error(`snapshot ${JSON.stringify(text)} not found; "daos container list-snap" lists them`);
}

/** A rejection handler. Commands print DER_BUSY without its detail, which for a snapshot or a repair names the remedy. */
export function explainBusy(error: unknown): never {
  throw isDaosError(error, 'BUSY') ? new ContextError(error.detail, error) : error;
}

export function epochText(epoch: Epoch): string {
  return `0x${epoch.toString(16)}`;
}

async function atTemporarySnapshot<T>(context: VerbContext, container: Container, pool: Pool, work: SnapshotWork<T>): Promise<T> {
  interruptOnHangup();
  // Not abortable: a snapshot whose epoch is unknown could not be destroyed.
  const epoch = await container.createSnapshot().catch(explainBusy);
  try {
    return await work(container, epoch, true);
  } finally {
    await container.destroySnapshot(epoch).catch((error: unknown) => {
      if (isDaosError(error, 'NONEXIST')) return;
      const remedy = `daos container destroy-snap ${pool.label ?? pool.uuid} ${container.label ?? container.uuid} --epc ${epochText(epoch)}`;
      context.io.notice(`the temporary snapshot could not be destroyed: ${describeError(error)}; run: ${remedy}`);
    });
  }
}
