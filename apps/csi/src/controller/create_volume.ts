import { isDeepStrictEqual } from 'node:util';

import { incompleteLabel } from '@daos/archive/internal';
import type { Container, Pool } from '@daos/client';
import { ObjectType, type Uuid } from '@daos/common';
import { dfsContCreate, dfsMount, type DfsFormat } from '@daos/dfs';
import { errorMessage } from '@daos/gurt';
import type { CapacityRange } from '@daos/proto/csi/csi';

import { ownName, volumeUuid, type SnapshotId, type VolumeId } from '../ids.js';
import { CsiError, unlessMissing } from '../status.js';
import type { Copies } from './copy/copies.js';
import { isInRange, limitsFor, quotaFor } from './parameters.js';
import type { System } from './system.js';
import { RECORD_ATTRIBUTE, deletedLabel, openOwn, quotaOf, readRecord, type VolumeRecord } from './volume_record.js';

/** As that of an `emptyDir`: a pod without `fsGroup` can write, whatever its user. */
const ROOT_MODE = 0o777;
const CLASS_PARAMETERS = [
  ['objectClass', ObjectType.ARRAY_BYTE],
  ['fileClass', ObjectType.ARRAY_BYTE],
  ['directoryClass', ObjectType.MULTI_HASHED],
] as const;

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
export async function createVolume(
  system: System,
  copies: Copies,
  request: VolumeRequest,
): Promise<{ volumeId: string; capacityBytes: bigint }> {
  const { record, source } = request;
  const [uuid, quota] = [volumeUuid(record.name), quotaFor(request.capacity)];
  await using pool = await system.connect(request.pool);
  await unlessMissing(pool.contDestroy(incompleteLabel(uuid), { force: true }));
  const existingQuota = await existing(pool, uuid, request);
  if (existingQuota === undefined) await (source ? copies.run(pool, { record, source, quota }) : format(pool, record, quota));
  else if (source) await copies.cleanUp(pool, uuid, source);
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
    checkClasses(container, record.format);
    const dfs = await dfsMount(container, { posix: true });
    await dfs.chmod('/', ROOT_MODE).finally(() => dfs.umount());
    await container.setProps({ label: ownName(record.name), ...limitsFor(quota, record.props) });
  } catch (error) {
    // the next attempt would destroy it too, but there may be none
    await pool.contDestroy(incompleteLabel(uuid), { force: true }).catch(() => undefined);
    throw error;
  }
}

/** Otherwise the first file of a pod would fail. */
function checkClasses(container: Container, format: VolumeRecord['format']): void {
  for (const [parameter, type] of CLASS_PARAMETERS) {
    const name = format[parameter];
    try {
      if (name !== undefined) container.generateOid({ hi: 0n, lo: 1n }, type, { class: name });
    } catch (error) {
      throw new CsiError('INVALID_ARGUMENT', `invalid StorageClass: the pool cannot store ${parameter} ${name}: ${errorMessage(error)}`);
    }
  }
}
