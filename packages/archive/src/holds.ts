// Each chain of backups keeps its bases under one hold, in the original and in the copy. The hold is on the snapshot of the last archive
// and on its base, because a backup cannot know whether its archive has arrived.
import type { Container, Snapshot } from '@daos/client';
import { changeHold } from '@daos/client/internal';
import { uuidGenerate, type Epoch } from '@daos/common';
import { describeError } from '@daos/control';

import { dropSnapshot } from './import/rewrite.js';
import { timeText } from './import/snapshot_names.js';
import { isRestored } from './lineage.js';
import type { ContainerRecord } from './records.js';
import { explain } from './refusal.js';

const BACKUP_NAME = /^backup\.(.+)\.[\d_-]{17}\.\d{3}$/;
const SCHEDULED_NAME = /^(hourly|daily|weekly)\.\d{4}-\d\d-\d\d/;

/** Of a snapshot that a backup takes for its chain. */
export function backupName(hold: string): string {
  return `backup.${hold}.${timeText(Date.now())}`;
}

/** Makes `bases` the only snapshots with the hold, and destroys those that were taken for the chain and have no further use. */
export async function moveHold(container: Container, name: string, bases: readonly Epoch[], notice: (text: string) => void): Promise<void> {
  const others = (await container.snapshots()).filter(({ epoch }) => !bases.includes(epoch));
  const release = others.filter(({ holds }) => holds?.includes(name)).map(({ epoch }) => epoch);
  await changeHold(container, { name, add: bases, release }).catch(explain);
  for (const snapshot of others) {
    const isOfChain = isRestored(snapshot) ? release.includes(snapshot.epoch) : BACKUP_NAME.exec(snapshot.name ?? '')?.[1] === name;
    if (isOfChain && !snapshot.holds?.some((other) => other !== name)) await dropSnapshot(container, snapshot.epoch, notice);
  }
}

/** Keeps snapshots from their schedule while `work` reads them. */
export async function whileHeld<T>(
  container: Container,
  epochs: readonly Epoch[],
  notice: (text: string) => void,
  work: () => Promise<T>,
): Promise<T> {
  if (epochs.length === 0) return work();
  const name = `clone-${uuidGenerate().slice(0, 8)}`;
  await changeHold(container, { name, add: epochs, release: [] }).catch(explain);
  try {
    return await work();
  } finally {
    await changeHold(container, { name, add: [], release: epochs }).catch((error: unknown) =>
      notice(`the hold ${name} is left over (${describeError(error)}); remove it with: daos container release-snap`),
    );
  }
}

/** Gives a copy the hold of its archive, on the snapshot `result` and on `base`. It never rejects, since the data is restored. */
export async function holdRestored(
  container: Container,
  { chain }: ContainerRecord,
  { result, base }: { readonly result: string; readonly base?: Epoch },
  notice: (text: string) => void,
): Promise<void> {
  const name = chain?.lineage?.hold;
  if (name === undefined) return;
  try {
    await moveHold(container, name, [...(base === undefined ? [] : [base]), await container.findSnapshot(result)], notice);
  } catch (error) {
    notice(`snapshot ${result} has no hold (${describeError(error)}); keep it until the next increment`);
  }
}

/** Where `LAST_BACKUP_HOLD` belongs after a backup without a hold of its own. None: it stays where it is. */
export function scheduledBases(snapshots: readonly Snapshot[], bases: readonly Epoch[]): Epoch[] {
  return snapshots.filter(({ epoch, name = '' }) => bases.includes(epoch) && SCHEDULED_NAME.test(name)).map(({ epoch }) => epoch);
}
