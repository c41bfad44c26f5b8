import { isDeepStrictEqual } from 'node:util';

import type { Container, Pool } from '@daos/client';
import { isDaosError, type Epoch, type Uuid } from '@daos/common';
import { exportContainer, importContainer, incompleteLabel } from '@daos/daos-app/archive';
import { dfsContCreate, dfsMount, type DfsFormat } from '@daos/dfs';
import { getLogger } from '@daos/gurt';
import type { CapacityRange } from '@daos/proto/csi/csi';

import { ownName, volumeUuid, type SnapshotId, type VolumeId } from '../ids.js';
import { CsiError, unlessMissing } from '../status.js';
import { isInRange, limitsFor, quotaFor } from './parameters.js';
import type { System } from './system.js';
import { RECORD_ATTRIBUTE, deletedLabel, openOwn, openVolume, quotaOf, readRecord, type VolumeRecord } from './volume_record.js';

/** As that of an `emptyDir`: a pod without `fsGroup` can write, whatever its user. */
const ROOT_MODE = 0o777;
const log = getLogger('misc');

export interface VolumeRequest {
  readonly pool: string;
  readonly record: VolumeRecord;
  readonly capacity: CapacityRange;
  readonly source: VolumeId | SnapshotId | undefined;
}

/**
 * Creates a volume unless it exists, and returns its ID and its quota.
 *
 * 1. The container is created under `incompleteLabel`. One that a crash has left under that label is destroyed first.
 * 2. It gets its record, and an empty file system or a copy of the source.
 * 3. One atomic change gives it its label and its quota. From then on no CreateVolume destroys it.
 */
export async function createVolume(system: System, request: VolumeRequest): Promise<{ volumeId: string; capacityBytes: bigint }> {
  const { record, source } = request;
  const [uuid, quota] = [volumeUuid(record.name), quotaFor(request.capacity)];
  await using pool = await system.connect(request.pool);
  await unlessMissing(pool.contDestroy(incompleteLabel(uuid), { force: true }));
  const existingQuota = await existing(pool, uuid, request);
  try {
    if (existingQuota === undefined && source) await copy(system, pool, record, source, quota);
    else if (existingQuota === undefined) await format(pool, record, quota);
  } finally {
    if (source && !('snapshot' in source)) await destroyCloneSnapshot(system, source, uuid);
  }
  return { volumeId: `${pool.uuid}/${uuid}`, capacityBytes: existingQuota ?? quota };
}

/** The quota of the volume, if there is one. ALREADY_EXISTS when it is not what the request asks for. */
async function existing(pool: Pool, uuid: Uuid, { record, capacity }: VolumeRequest): Promise<bigint | undefined> {
  await using container = await openOwn(pool, uuid, 'ro');
  if (!container) return undefined;
  const quota = await quotaOf(container);
  const isSame = container.label !== deletedLabel(uuid) && isDeepStrictEqual(await readRecord(container), record);
  if (isSame && isInRange(quota, capacity)) return quota;
  throw new CsiError('ALREADY_EXISTS', `volume ${record.name} exists with another size, source or parameters, or its snapshots do`);
}

async function format(pool: Pool, record: VolumeRecord, quota: bigint): Promise<void> {
  const uuid = volumeUuid(record.name);
  const attrs = { [RECORD_ATTRIBUTE]: Buffer.from(JSON.stringify(record)) };
  const { total_quota: _percentage, ...props } = record.props;
  await dfsContCreate(pool, { ...(record.format as DfsFormat), uuid, label: incompleteLabel(uuid), props, attrs });
  try {
    await using container = await pool.contOpen(uuid, { mode: 'rw' });
    const dfs = await dfsMount(container, { posix: true });
    await dfs.chmod('/', ROOT_MODE).finally(() => dfs.umount());
    await container.setProps({ label: ownName(record.name), ...limitsFor(quota, record.props) });
  } catch (error) {
    // the next attempt would destroy it too, but there may be none
    await pool.contDestroy(incompleteLabel(uuid), { force: true }).catch(() => undefined);
    throw error;
  }
}

async function copy(system: System, to: Pool, record: VolumeRecord, source: VolumeId | SnapshotId, quota: bigint): Promise<void> {
  const uuid = volumeUuid(record.name);
  await using pool = await system.connect(source.pool);
  await using from = await ('snapshot' in source ? pool.contOpen(source.container) : openVolume(pool, source.container, 'rw'));
  if ((await from.query()).layoutType !== 'POSIX') throw new CsiError('INVALID_ARGUMENT', `${record.source} is not of a POSIX container`);
  if (Object.keys(record.format).length > 0 && !isDeepStrictEqual(record.format, (await readRecord(from))?.format)) {
    const remedy = "use the source's StorageClass, or one that sets no classes, hints or chunk size";
    throw new CsiError('INVALID_ARGUMENT', `a copy of ${record.source} keeps the layout of its files: ${remedy}`);
  }
  const snapshot = await ('snapshot' in source ? from.findSnapshot(source.snapshot) : cloneSnapshot(from, uuid));
  const notice = (text: string): void => log.warn(`volume ${record.name}: ${text}`);
  const target = {
    uuid,
    label: () => ownName(record.name),
    props: { ...record.props, ...limitsFor(quota, record.props) },
    keepsOwner: false,
    notice,
  };
  await importContainer(to, { ...target, signal: new AbortController().signal }, (sink, signal) =>
    exportContainer(
      from,
      async (item) => {
        if (item.kind === 'container') {
          // the source's limit belongs to its size and its class
          const { total_quota: _ofSource, ...props } = item.props;
          await sink({ ...item, props });
          await sink({ kind: 'attribute', name: RECORD_ATTRIBUTE, data: Buffer.from(JSON.stringify(record)) });
        } else if (item.kind !== 'attribute' || item.name !== RECORD_ATTRIBUTE) await sink(item);
      },
      { snapshot, signal, notice, totals: { objects: 0, bytes: 0 } },
    ),
  );
}

/** A clone reads a snapshot of its source. It has a name, so that a later attempt finds the one that a crash has left. */
function cloneSnapshot(source: Container, clone: Uuid): Promise<Epoch> {
  const name = cloneSnapshotName(clone);
  return source.createSnapshot({ name }).catch((error: unknown) => {
    if (!isDaosError(error, 'EXIST')) throw error;
    return source.findSnapshot(name);
  });
}

async function destroyCloneSnapshot(system: System, source: VolumeId, clone: Uuid): Promise<void> {
  await using pool = await unlessMissing(system.connect(source.pool));
  await using container = pool && (await unlessMissing(pool.contOpen(source.container, { mode: 'rw' })));
  if (container) await unlessMissing(container.findSnapshot(cloneSnapshotName(clone)).then((epoch) => container.destroySnapshot(epoch)));
}

function cloneSnapshotName(clone: Uuid): string {
  return `clone.${clone}`;
}
