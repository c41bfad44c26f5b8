import type { Container, PropValues, Snapshot } from '@daos/client';
import { listChanges } from '@daos/client/internal';
import { CONTAINER_PROPERTIES, DaosError, isDaosError, type Epoch, type ObjectId } from '@daos/common';
import { isExtraProperty } from '@daos/common/internal';
import { dfsReadTimes } from '@daos/dfs';
import { ClientState, TreeView, checkSnapshots } from '@daos/dfs/internal';

import { ORIGINAL_QUOTAS } from '../import/quotas.js';
import { lacksOrphans, snapshotId } from '../lineage.js';
import { explain } from '../refusal.js';
import { superblockOf, type ChainLink, type Lineage, type RecordSink, type Totals } from '../records.js';
import { exportChanges, timesSinkOf, type ChangeOptions } from './export_changes.js';
import { ObjectExporter } from './export_objects.js';

/** The label is stored separately, the ACL needs its own permission, and the others describe the pool that holds the container. */
const OTHER_PROPERTIES = ['label', 'acl', 'status', 'global_version', 'obj_version'];

export interface ExportOptions {
  /** Undefined: properties and attributes only. */
  readonly snapshot: Epoch | undefined;
  /** Default: all objects, and no increment can follow. */
  readonly chain?: Omit<ChainLink, 'lineage'>;
  /** See `Lineage`. */
  readonly hold?: string | undefined;
  readonly signal: AbortSignal;
  readonly notice: (text: string) => void;
  /** Updated as the export proceeds. */
  readonly totals: Totals;
}

interface HistoryOptions extends Pick<ExportOptions, 'signal' | 'notice' | 'totals'> {
  readonly snapshot: Epoch;
  readonly earlier: readonly Snapshot[];
  readonly reached: (snapshot: Snapshot) => Promise<void>;
}

/** Passes a container to a sink: its current properties and attributes, and its objects as of the snapshot. */
export async function exportContainer(container: Container, sink: RecordSink, options: ExportOptions): Promise<void> {
  const { snapshot, chain = { isKept: false }, signal, totals } = options;
  if (chain.since !== undefined && chain.since >= (snapshot ?? 0n)) {
    throw new DaosError('INVAL', 'the snapshot of --since must be older than the one that is backed up');
  }
  // Read after the snapshot was taken, so that `alloc_oid` covers every ID in it.
  const props = await readProps(container, options);
  const [superblock, at] = [superblockOf(props), snapshot === undefined ? undefined : container.txOpenSnap(snapshot)];
  const clients = superblock && at && (await ClientState.read(superblock, new TreeView(container, at, signal)));
  await sink({
    kind: 'container',
    uuid: container.uuid,
    label: container.label,
    snapshot,
    props,
    ...(snapshot !== undefined && { chain: { ...chain, lineage: await lineageOf(container, clients, { ...options, snapshot }) } }),
  });
  await exportAttributes(container, sink, signal);
  if (snapshot !== undefined) await exportObjects(container, sink, clients, { ...options, snapshot });
  await sink({ kind: 'end', objects: totals.objects, bytes: totals.bytes });
}

/** As `exportContainer`, by way of earlier snapshots, the oldest first. `reached` is called when the records so far amount to one of them. */
export async function exportHistory(
  container: Container,
  sink: RecordSink,
  { earlier, reached, ...options }: HistoryOptions,
): Promise<void> {
  const epochs = [...earlier.map(({ epoch }) => epoch), options.snapshot];
  let superblock: ObjectId | undefined;
  const untilEnd: RecordSink = async (record) => {
    if (record.kind === 'container') superblock = superblockOf(record.props);
    if (record.kind !== 'end') await sink(record);
  };
  await exportContainer(container, untilEnd, { ...options, snapshot: epochs[0] });
  for (const [i, base] of earlier.entries()) {
    await reached(base);
    await exportIncrement(container, sink, { ...options, superblock, from: base.epoch, to: epochs[i + 1] ?? options.snapshot });
  }
  await sink({ kind: 'end', objects: options.totals.objects, bytes: options.totals.bytes });
}

async function lineageOf(
  container: Container,
  clients: ClientState | undefined,
  { snapshot, chain, hold, signal }: ExportOptions & { readonly snapshot: Epoch },
): Promise<Lineage> {
  const all = await container.snapshots({ signal });
  const at = (epoch: Epoch): Snapshot => all.find((one) => one.epoch === epoch) ?? { epoch, name: undefined };
  return {
    id: snapshotId(container.uuid, at(snapshot)),
    baseId: chain?.since === undefined ? undefined : snapshotId(container.uuid, at(chain.since)),
    omitsOrphans: (clients?.orphans.size ?? 0) > 0 || lacksOrphans(at(snapshot)),
    hold,
  };
}

async function exportObjects(
  container: Container,
  sink: RecordSink,
  clients: ClientState | undefined,
  { snapshot, chain, signal, totals }: ExportOptions & { readonly snapshot: Epoch },
): Promise<void> {
  const [since, superblock] = [chain?.since, clients?.superblock];
  if (since !== undefined) return exportIncrement(container, sink, { from: since, to: snapshot, superblock, signal, totals });
  const at = container.txOpenSnap(snapshot);
  await new ObjectExporter(container, at, sink, totals, signal, clients).objects(container.objects({ signal, tx: at }));
  if (superblock) await dfsReadTimes(superblock, { container, snapshot: at, signal, ...timesSinkOf(sink) });
  await checkSnapshots(container, [snapshot], signal).catch(explain);
}

async function exportIncrement(
  container: Container,
  sink: RecordSink,
  options: Omit<ChangeOptions, 'changed'> & { readonly from: Epoch },
): Promise<void> {
  const { from, to, signal } = options;
  await exportChanges(container, sink, { ...options, changed: await listChanges(container, from, to, signal) });
  await checkSnapshots(container, [from, to], signal).catch(explain);
}

async function readProps(container: Container, { signal, notice }: ExportOptions): Promise<PropValues> {
  const namesOf = (isExtra: boolean): string[] =>
    CONTAINER_PROPERTIES.properties.flatMap(({ name, number }) => (isExtraProperty(number) === isExtra ? name : []));
  const names = namesOf(false).filter((name) => !OTHER_PROPERTIES.includes(name));
  const props = await container.getProps(names, { signal });
  const acl = await container.getProps(['acl'], { signal }).catch((error: unknown) => {
    if (!isDaosError(error, 'NO_PERM')) throw error;
    notice(`not permitted to read the ACL of container ${container.label ?? container.uuid}; only its owner will have access to the copy`);
    return [];
  });
  const ifKnown = (name: string): Promise<typeof props> =>
    container.getProps([name], { signal }).catch((error: unknown) => {
      if (!isDaosError(error, 'INVAL')) throw error;
      return [];
    });
  const extras = (await Promise.all(namesOf(true).map(ifKnown))).flat();
  return Object.fromEntries([...props, ...acl, ...extras.filter(({ value }) => value !== 0n)].map(({ name, value }) => [name, value]));
}

async function exportAttributes(container: Container, sink: RecordSink, signal: AbortSignal): Promise<void> {
  for (const name of await container.listAttrs({ signal })) {
    const [data] = await container.getAttrs([name], { signal }).catch((error: unknown) => {
      // Attributes are not part of a snapshot: this one was deleted since the listing.
      if (isDaosError(error, 'NONEXIST')) return [];
      throw error;
    });
    if (data && name !== ORIGINAL_QUOTAS) await sink({ kind: 'attribute', name, data });
  }
}
