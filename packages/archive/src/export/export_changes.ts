import type { Container } from '@daos/client';
import type { ChangedObject } from '@daos/client/internal';
import { objectIdToString, type Epoch, type ObjectId } from '@daos/common';
import { TreeView, readChangedTimes, treeChanges } from '@daos/dfs/internal';
import { forEachLimit } from '@daos/gurt';

import type { RecordSink, Totals } from '../records.js';
import { ObjectExporter } from './export_objects.js';

const LISTINGS_IN_FLIGHT = 32;

export interface ChangeOptions {
  readonly changed: readonly ChangedObject[];
  /** A snapshot, or undefined for the present. */
  readonly from: Epoch | undefined;
  readonly to: Epoch;
  readonly superblock: ObjectId | undefined;
  readonly signal: AbortSignal;
  readonly totals: Totals;
}

/**
 * Emits the records that turn one state of a container into another: each changed dkey is punched, and written again as a whole. The
 * first state is read before the first record is emitted, so the sink may modify it.
 */
export async function exportChanges(container: Container, sink: RecordSink, options: ChangeOptions): Promise<void> {
  const { superblock, signal, totals } = options;
  const at = container.txOpenSnap(options.to);
  const from = new TreeView(container, options.from === undefined ? undefined : container.txOpenSnap(options.from), signal);
  const to = new TreeView(container, at, signal);
  const tree = superblock && (await treeChanges(superblock, options.changed, from, to));
  const { changed } = tree ?? options;
  const isLive = ({ oid }: ChangedObject): boolean => tree?.live.has(objectIdToString(oid)) ?? false;
  // Punching its dkeys would leave an object that the second state does not have.
  const absent = new Set<ChangedObject>();
  await forEachLimit(changed, LISTINGS_IN_FLIGHT, async (object) => {
    if (object.dkeys && !isLive(object) && !(await to.hasKeys(object.oid))) absent.add(object);
  });
  for (const key of tree?.removed ?? []) await sink({ kind: 'punch', ...key, isLive: false });
  for (const object of changed) {
    const { oid, dkeys } = object;
    if (!dkeys || absent.has(object)) await sink({ kind: 'punch', oid, isLive: isLive(object) });
    else for (const dkey of dkeys) await sink({ kind: 'punch', oid, dkey, isLive: false });
  }
  totals.objects += absent.size;
  await new ObjectExporter(container, at, sink, totals, signal).changes(changed.filter((object) => !absent.has(object)));
  if (tree) await readChangedTimes(tree, to, timesSinkOf(sink));
}

export function timesSinkOf(sink: RecordSink): Parameters<typeof readChangedTimes>[2] {
  return { emit: (times) => sink({ kind: 'times', ...times }), emitEpochs: (objects) => sink({ kind: 'epochs', objects }) };
}
