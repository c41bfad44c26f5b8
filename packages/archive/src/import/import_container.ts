import type { Pool, Snapshot } from '@daos/client';
import { DaosError, objectIdType, type ObjectId } from '@daos/common';
import { OTYPE_DIRECTORY, XATTR_PREFIX, clientRecordAt } from '@daos/dfs/internal';
import { assert } from '@daos/gurt';

import { FailureScope } from '../failure_scope.js';
import { superblockOf, type ArchiveRecord, type ContainerRecord, type EndRecord, type RecordSink } from '../records.js';
import type { Destination, ImportOptions, Importer } from './importer.js';
import { Increment } from './increment.js';
import { NewContainer } from './new_container.js';
import { withSpaceAdvice } from './rewrite.js';

/** Attributes that the S3 gateway seals for one container. */
const S3_GRANTS = ['s3.policy', 's3.acl', 's3.lifecycle'];

export interface Imported extends Destination {
  readonly end: EndRecord;
}

/**
 * Applies the records that `produce` passes to its sink, all or none: to a new container, or as an increment to a restored one. For
 * `reached`, see `exportHistory`.
 */
export async function importContainer(
  pool: Pool,
  options: ImportOptions,
  produce: (sink: RecordSink, signal: AbortSignal, reached: (snapshot: Snapshot) => Promise<void>) => Promise<unknown>,
): Promise<Imported> {
  const scope = new FailureScope(options.signal);
  const state: { importer?: Importer; superblock?: ObjectId | undefined; end?: EndRecord; hasS3Grants?: boolean } = {};
  const sink: RecordSink = async (record) => {
    scope.signal.throwIfAborted();
    if (record.kind === 'container') {
      state.superblock = superblockOf(record.props);
      return (state.importer = importerFor(pool, record, options, scope)).begin();
    }
    assert(state.importer, 'the container record comes first');
    state.hasS3Grants ||= record.kind === 'attribute' && S3_GRANTS.includes(record.name);
    if (record.kind === 'end') state.end = record;
    else if (!isOmitted(record, state.superblock, options)) await state.importer.apply(record);
  };
  const reached = (snapshot: Snapshot): Promise<void> => {
    assert(state.importer instanceof NewContainer, 'only a new container gets a history');
    return state.importer.copySnapshot(snapshot);
  };
  try {
    await scope.run(() => produce(sink, scope.signal, reached));
    assert(state.importer && state.end, 'all records were applied');
    const destination = await state.importer.publish();
    if (state.hasS3Grants && destination.label !== undefined) {
      const remedy = `daos s3 reinstate ${pool.label ?? pool.uuid} ${destination.label}`;
      options.notice(`its S3 grants and lifecycle rules are suspended, and its denials hold; to put them in force, run: ${remedy}`);
    }
    return { ...destination, end: state.end };
  } catch (error) {
    await state.importer?.discard();
    throw state.importer instanceof Increment ? withSpaceAdvice(error, 'the increment') : error;
  }
}

/** Archives before version 3 have the sessions and locks of the original's clients. */
function isOmitted(record: ArchiveRecord, superblock: ObjectId | undefined, { skipsEmpty }: ImportOptions): boolean {
  if (superblock && 'oid' in record && clientRecordAt(superblock, record) === 'session') return true;
  if (!skipsEmpty || record.kind !== 'single' || record.data.length > 0) return false;
  return !superblock || objectIdType(record.oid) !== OTYPE_DIRECTORY || Buffer.from(record.akey).indexOf(XATTR_PREFIX) !== 0;
}

function importerFor(pool: Pool, record: ContainerRecord, options: ImportOptions, scope: FailureScope): Importer {
  const [snapshot, since] = [record.snapshot, record.chain?.since];
  if (snapshot === undefined) {
    throw new DaosError('INVAL', 'the file has only properties and attributes; it is for "daos filesystem copy --preserve-props"');
  }
  const original = { ...record, snapshot };
  return since === undefined
    ? new NewContainer(pool, original, options, scope)
    : new Increment(pool, { ...original, since }, options, scope);
}
