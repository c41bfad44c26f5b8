import type { Container } from '@daos/client';
import { LAST_BACKUP_HOLD, changeHold } from '@daos/client/internal';
import { DaosError, type Epoch } from '@daos/common';
import { ContextError } from '@daos/control';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';

import { containerTarget, withContainer } from '../session.js';
import { epochText, snapshotNamed } from './at_snapshot.js';

/** `daos container hold-snap`. */
export async function runHold(context: VerbContext): Promise<VerbResult> {
  const name = String(context.options.hold);
  return withContainer(context, containerTarget(context), 'rw', async (container) => {
    const epoch = await selectedSnapshot(context, container);
    if (epoch === undefined) throw new UsageError('select a snapshot with --snap or --epc');
    await addHold(container, name, [epoch]);
    context.io.print(`snapshot/epoch ${epochText(epoch)} has the hold ${name}\n`);
    return { json: { hold: name, epochs: [epoch] } };
  });
}

/** `daos container release-snap`. */
export async function runRelease(context: VerbContext): Promise<VerbResult> {
  const name = String(context.options.hold);
  return withContainer(context, containerTarget(context), 'rw', async (container) => {
    const only = await selectedSnapshot(context, container);
    const held = (await container.snapshots({ signal: context.signal })).filter(({ holds }) => holds?.includes(name));
    const release = held.map(({ epoch }) => epoch).filter((epoch) => epoch === (only ?? epoch));
    if (release.length === 0) {
      const subject = only === undefined ? 'no snapshot has the' : `snapshot ${epochText(only)} has no`;
      throw new Error(`${subject} hold ${JSON.stringify(name)}; "daos container list-snap" lists the holds`);
    }
    await changeHold(container, { name, add: [], release }).catch(withDetail);
    for (const epoch of release) context.io.print(`snapshot/epoch ${epochText(epoch)} no longer has the hold ${name}\n`);
    return { json: { hold: name, epochs: release } };
  });
}

/** For a name that the user has chosen. */
export async function addHold(container: Container, name: string, add: readonly Epoch[]): Promise<void> {
  if (name === LAST_BACKUP_HOLD) throw new UsageError(`the hold ${name} belongs to backups without --hold; choose another name`);
  await changeHold(container, { name, add, release: [] }).catch(withDetail);
}

async function selectedSnapshot({ options, signal }: VerbContext, container: Container): Promise<Epoch | undefined> {
  const { epc, snap } = options as { epc?: Epoch; snap?: string };
  if (snap !== undefined && epc !== undefined) throw new UsageError('--snap cannot be combined with --epc');
  return snap === undefined ? epc : snapshotNamed(container, snap, signal);
}

function withDetail(error: unknown): never {
  throw error instanceof DaosError ? new ContextError(error.detail, new DaosError(error.der)) : error;
}
