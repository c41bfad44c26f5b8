import type { Snapshot } from '@daos/client';
import { hlcToUnixNs, type Epoch } from '@daos/common';
import { formatTable } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { containerTarget, failAs, withContainer } from '../session.js';
import { explainBusy, snapshotNamed } from './at_snapshot.js';
import type { EpochRange } from './flags.js';

/** `daos container create-snap`. */
export async function runCreate(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  return withContainer(context, target, 'rw', async (container) => {
    const failed = failAs(`failed to create snapshot of container ${target.name}`);
    const name = context.options.snap as string | undefined;
    const epoch = await container.createSnapshot({ name, signal: context.signal }).catch(explainBusy).catch(failed);
    context.io.print(`snapshot/epoch ${hex(epoch)} has been created (timestamp: ${timestamp(epoch)})\n`);
    return { json: snapshotJson({ epoch, name }) };
  });
}

/** `daos container list-snap`. */
export async function runList(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  return withContainer(context, target, 'ro', async (container) => {
    const snapshots = await container
      .snapshots({ signal: context.signal })
      .catch(failAs(`failed to list snapshots of container ${target.name}`));
    if (context.options.ids === true) {
      const { snapshotId } = await import('@daos/archive/internal');
      const ids = snapshots.map((snapshot) => snapshotId(container.uuid, snapshot));
      context.io.print(ids.map((id) => `${id}\n`).join(''));
      return { json: ids };
    }
    const rows = snapshots.map(({ epoch, name = '', holds = [] }) => ({
      Timestamp: timestamp(epoch),
      Epoch: hex(epoch),
      Name: name,
      Holds: holds.join(','),
    }));
    const columns = ['Timestamp', 'Epoch', 'Name', ...(snapshots.some(({ holds }) => holds) ? ['Holds'] : [])];
    context.io.print(rows.length === 0 ? 'No snapshots.\n' : formatTable(columns, rows));
    return { json: snapshots.map(snapshotJson) };
  });
}

/** `daos container destroy-snap`. */
export async function runDestroy(context: VerbContext): Promise<VerbResult> {
  const target = containerTarget(context);
  const { snap, epc, epcrange } = context.options as { snap?: string; epc?: Epoch; epcrange?: EpochRange };
  if ((epcrange ?? epc ?? snap) === undefined) throw new Error('must specify one of snapshot name or epoch or epoch range');
  await withContainer(context, target, 'rw', async (container) => {
    const lo = epcrange?.lo ?? epc ?? (await snapshotNamed(container, String(snap), context.signal));
    const range = epcrange ?? { lo, hi: lo };
    await container
      .destroySnapshot(range, { signal: context.signal })
      .catch(explainBusy)
      .catch(failAs(`failed to destroy snapshots of container ${target.name}`));
    context.io.print(`snapshot/epoch ${hex(range.lo)} has been destroyed\n`);
  });
  return undefined;
}

function snapshotJson({ epoch, name, holds }: Snapshot): Record<string, unknown> {
  return { ...(name !== undefined && { name }), epoch, timestamp: timestamp(epoch), ...(holds && { holds }) };
}

function hex(epoch: Epoch): string {
  return `0x${epoch.toString(16)}`;
}

/** `2026-11-23T04:02:43.493+00:00`. */
function timestamp(epoch: Epoch): string {
  return new Date(Number(hlcToUnixNs(epoch) / 1_000_000n)).toISOString().replace('Z', '+00:00');
}
