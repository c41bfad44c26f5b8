import type { Container, PropValues } from '@daos/client';
import {
  CONTAINER_PROPERTIES,
  ContLayout,
  DaosError,
  isDaosError,
  objectIdIsNil,
  objectIdParse,
  type Epoch,
  type ObjectId,
} from '@daos/common';
import { ContextError } from '@daos/control';
import { dfsReadTimes } from '@daos/dfs';

import { ObjectExporter } from './export_objects.js';
import type { RecordSink, Totals } from './records.js';

/** The label is stored separately, the ACL needs its own permission, earlier servers know no quota, and the others describe the pool that holds the container. */
const OTHER_PROPERTIES = ['label', 'acl', 'quota', 'total_quota', 'status', 'global_version', 'obj_version'];

export interface ExportOptions {
  /** Undefined: properties and attributes only. */
  readonly snapshot: Epoch | undefined;
  readonly signal: AbortSignal;
  readonly notice: (text: string) => void;
  /** Updated as the export proceeds. */
  readonly totals: Totals;
}

/** Passes a container to a sink: its current properties and attributes, and its objects as of the snapshot. */
export async function exportContainer(container: Container, sink: RecordSink, options: ExportOptions): Promise<void> {
  const { snapshot, signal, totals } = options;
  // Read after the snapshot was taken, so that `alloc_oid` covers every ID in it.
  const props = await readProps(container, options);
  await sink({ kind: 'container', uuid: container.uuid, label: container.label, snapshot, props });
  await exportAttributes(container, sink, signal);
  if (snapshot !== undefined) {
    const at = container.txOpenSnap(snapshot);
    await new ObjectExporter(container, at, sink, totals, signal).run();
    const superblock = superblockOf(props);
    if (superblock) await dfsReadTimes(superblock, { container, snapshot: at, signal, emit: (times) => sink({ kind: 'times', ...times }) });
    // Without the snapshot, aggregation may have removed versions before they were read.
    if (!(await container.listSnapshots({ signal })).includes(snapshot)) {
      throw new ContextError('the snapshot was destroyed while it was being read', new DaosError('NONEXIST'));
    }
  }
  await sink({ kind: 'end', ...totals });
}

async function readProps(container: Container, { signal, notice }: ExportOptions): Promise<PropValues> {
  const names = CONTAINER_PROPERTIES.properties.map(({ name }) => name).filter((name) => !OTHER_PROPERTIES.includes(name));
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
  const quotas = [...(await ifKnown('quota')), ...(await ifKnown('total_quota'))];
  return Object.fromEntries([...props, ...acl, ...quotas.filter(({ value }) => value !== 0n)].map(({ name, value }) => [name, value]));
}

async function exportAttributes(container: Container, sink: RecordSink, signal: AbortSignal): Promise<void> {
  for (const name of await container.listAttrs({ signal })) {
    const [data] = await container.getAttrs([name], { signal }).catch((error: unknown) => {
      // Attributes are not part of a snapshot: this one was deleted since the listing.
      if (isDaosError(error, 'NONEXIST')) return [];
      throw error;
    });
    if (data) await sink({ kind: 'attribute', name, data });
  }
}

function superblockOf({ layout_type: layout, root_oids: roots }: PropValues): ObjectId | undefined {
  const text = layout === ContLayout.POSIX && typeof roots === 'object' ? roots[0] : undefined;
  const oid = text === undefined ? undefined : objectIdParse(text);
  return oid && !objectIdIsNil(oid) ? oid : undefined;
}
