import { backupName, dropSnapshot, moveHold, scheduledBases } from '@daos/archive/internal';
import type { Snapshot } from '@daos/client';
import { LAST_BACKUP_HOLD } from '@daos/client/internal';
import type { Epoch, Uuid } from '@daos/common';
import { describeError } from '@daos/control';
import type { VerbContext } from '@daos/control/cli';

import { interruptOnHangup } from '../../hangup.js';
import { failAs, withContainer, type ContainerTarget } from '../../session.js';
import { explainBusy } from '../at_snapshot.js';
import { addHold } from '../holds.js';

/** A complete archive. */
export interface Backup {
  readonly uuid: Uuid;
  readonly epoch: Epoch;
  /** The snapshots that the next increment may need, and all that there are. */
  readonly bases: readonly Epoch[];
  readonly snapshots: readonly Snapshot[];
}

type Write = (context: VerbContext) => Promise<Backup>;

/** Writes an archive, and only then moves the hold: the newest snapshot that has a hold is always that of a complete archive. */
export async function keepingBases(context: VerbContext, target: ContainerTarget, write: Write): Promise<Backup> {
  const { options, io } = context;
  if (typeof options.hold === 'string') return underHold(context, target, options.hold, write);
  const notice = (text: string): void => io.notice(text);
  const backup = await write(context);
  const exposed = scheduledBases(backup.snapshots, backup.bases);
  if (exposed.length === 0) return backup;
  await withContainer(context, target, 'rw', (container) => moveHold(container, LAST_BACKUP_HOLD, exposed, notice)).catch(
    (error: unknown) => notice(`the schedule may destroy the base of the next increment, which could not be held: ${describeError(error)}`),
  );
  return backup;
}

function underHold(context: VerbContext, target: ContainerTarget, name: string, write: Write): Promise<Backup> {
  const { options, io } = context;
  const notice = (text: string): void => io.notice(text);
  return withContainer(context, target, 'rw', async (container) => {
    // Fails early for a bad name, and with servers that have no holds.
    await addHold(container, name, []);
    interruptOnHangup();
    const isGiven = (options.epc ?? options.snap) !== undefined;
    const taken = isGiven ? undefined : await container.createSnapshot({ name: backupName(name) }).catch(explainBusy);
    const backup = await write(isGiven ? context : { ...context, options: { ...options, epc: taken } }).catch(async (error: unknown) => {
      if (taken !== undefined) await dropSnapshot(container, taken, notice);
      throw error;
    });
    await moveHold(container, name, backup.bases, notice).catch(
      failAs('the archive is complete, but its snapshot has no hold; repeat the command'),
    );
    return backup;
  });
}
