import { isDeepStrictEqual } from 'node:util';

import { exportContainer, importContainer, type ImportOptions, type RecordSink } from '@daos/archive/internal';
import type { Container, Pool } from '@daos/client';
import { ACL_CONTAINER_DEFAULT, isDaosError, type Epoch, type Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';

import { ownName, volumeUuid, type SnapshotId, type VolumeId } from '../../ids.js';
import { CsiError, unlessMissing } from '../../status.js';
import { limitsFor } from '../parameters.js';
import { recordedBytes } from '../snapshots.js';
import type { System } from '../system.js';
import { RECORD_ATTRIBUTE, openVolume, quotaOf, readRecord, type VolumeRecord } from '../volume_record.js';
import { CopySpace } from './copy_space.js';

/** A copy gets these as any new volume does. */
const NOT_INHERITED = ['total_quota', 'snap_schedule', 'group'];
const log = getLogger('misc');

export interface CopyRequest {
  readonly record: VolumeRecord;
  readonly source: VolumeId | SnapshotId;
  readonly quota: bigint;
}

/** `running`: the space of all copies in progress. */
export async function copyVolume(system: System, to: Pool, { record, source, quota }: CopyRequest, running: Set<CopySpace>): Promise<void> {
  const uuid = volumeUuid(record.name);
  await using pool = await system.connect(source.pool);
  await using from = await ('snapshot' in source ? pool.contOpen(source.container) : openVolume(pool, source.container, 'rw'));
  await checkLayout(from, record);
  const snapshot = await ('snapshot' in source ? from.findSnapshot(source.snapshot) : cloneSnapshot(from, uuid));
  const expectedBytes = 'snapshot' in source ? await recordedBytes(pool, source.snapshot) : (await from.usage()).usedBytes;
  const ofSource = await quotaOf(from);
  // The source may have exceeded its own quota.
  const limitBytes = ofSource > 0n && quota >= ofSource ? Infinity : Number(quota);
  const space = new CopySpace(to.uuid, running, expectedBytes ?? 0, limitBytes);
  const notice = (text: string): void => log.warn(`volume ${record.name}: ${text}`);
  const options: ImportOptions = {
    uuid,
    label: () => ownName(record.name),
    props: { ...record.props, ...limitsFor(quota, record.props), acl: ACL_CONTAINER_DEFAULT.format() },
    keepsOwner: false,
    admit: (container) => space.reserve(container),
    signal: new AbortController().signal,
    notice,
  };
  await importContainer(to, options, (sink, signal) =>
    exportContainer(from, asVolume(sink, record, space), { snapshot, signal, notice, totals: { objects: 0, bytes: 0 } }),
  ).finally(() => space.release());
}

export async function destroyCloneSnapshot(system: System, source: VolumeId, clone: Uuid): Promise<void> {
  await using pool = await unlessMissing(system.connect(source.pool));
  await using container = pool && (await unlessMissing(pool.contOpen(source.container, { mode: 'rw' })));
  if (container) await unlessMissing(container.findSnapshot(cloneSnapshotName(clone)).then((epoch) => container.destroySnapshot(epoch)));
}

async function checkLayout(from: Container, record: VolumeRecord): Promise<void> {
  if ((await from.query()).layoutType !== 'POSIX') throw new CsiError('INVALID_ARGUMENT', `${record.source} is not of a POSIX container`);
  if (Object.keys(record.format).length > 0 && !isDeepStrictEqual(record.format, (await readRecord(from))?.format)) {
    const remedy = "use the source's StorageClass, or one that sets no classes, hints or chunk size";
    throw new CsiError('INVALID_ARGUMENT', `a copy of ${record.source} keeps the layout of its files: ${remedy}`);
  }
}

function asVolume(sink: RecordSink, record: VolumeRecord, space: CopySpace): RecordSink {
  return async (item) => {
    if (item.kind === 'single' || item.kind === 'extents') await space.spend(item.data.length);
    if (item.kind === 'container') {
      await sink({ ...item, props: Object.fromEntries(Object.entries(item.props).filter(([name]) => !NOT_INHERITED.includes(name))) });
      await sink({ kind: 'attribute', name: RECORD_ATTRIBUTE, data: Buffer.from(JSON.stringify(record)) });
    } else if (item.kind !== 'attribute' || item.name !== RECORD_ATTRIBUTE) await sink(item);
  };
}

/** A clone reads a snapshot of its source. It has a name, so that a later attempt finds the one that a crash has left. */
function cloneSnapshot(source: Container, clone: Uuid): Promise<Epoch> {
  const name = cloneSnapshotName(clone);
  return source.createSnapshot({ name }).catch((error: unknown) => {
    if (!isDaosError(error, 'EXIST')) throw error;
    return source.findSnapshot(name);
  });
}

function cloneSnapshotName(clone: Uuid): string {
  return `clone.${clone}`;
}
