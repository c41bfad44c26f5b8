import type { Container, Pool, PropValues } from '@daos/client';
import { CONTAINER_PROPERTIES, DaosError, isDaosError, uuidGenerate, type Uuid } from '@daos/common';
import { ContextError, describeError } from '@daos/control';
import { dfsWriteTimes } from '@daos/dfs';
import { assert } from '@daos/gurt';
import { KEYS_CONTAINER } from '@daos/s3/keys';

import { FailureScope } from './failure_scope.js';
import type { ArchiveRecord, ContainerRecord, EndRecord, RecordSink } from './records.js';
import { ValueWriter } from './value_writer.js';

const OWNER_ONLY_ACL: readonly string[] = ['A::OWNER@:rwdtTaAo'];
/** Set last: they make the container usable, and may take away the caller's access. The original may have exceeded its quota. */
const FINAL_PROPERTIES = ['root_oids', 'acl', 'owner', 'group', 'quota', 'total_quota'];

/** Attributes that the S3 gateway seals for one container. */
const S3_GRANTS = ['s3.policy', 's3.acl', 's3.lifecycle'];

export interface ImportOptions {
  /** Default: a random one. Needs a label. */
  readonly uuid?: Uuid;
  /** The label of the new container, given that of the original. */
  readonly label: (original: string | undefined) => string | undefined;
  /** Replace those of the original. */
  readonly props: PropValues;
  /** Otherwise the caller owns the new container. */
  readonly keepsOwner: boolean;
  readonly signal: AbortSignal;
  readonly notice: (text: string) => void;
}

export interface Imported {
  readonly uuid: Uuid;
  readonly label: string | undefined;
  readonly end: EndRecord;
}

/**
 * Creates a container from the records that `produce` passes to its sink.
 *
 * 1. The container is created under a temporary label, for its creator only, and is opened exclusively.
 * 2. It is filled. Objects keep their IDs, and the ID allocator continues where that of the original stood.
 * 3. One atomic change gives it its label, root objects, ACL and owner.
 *
 * After a failure or an abort before step 3, the container is destroyed.
 */
export async function importContainer(
  pool: Pool,
  options: ImportOptions,
  produce: (sink: RecordSink, signal: AbortSignal) => Promise<unknown>,
): Promise<Imported> {
  const scope = new FailureScope(options.signal);
  const importer = new Importer(pool, options, scope);
  try {
    await scope.run(() => produce((record) => importer.apply(record), scope.signal));
    return await importer.publish();
  } catch (error) {
    await importer.discard();
    throw error;
  }
}

/** The label of a container until it is complete. */
export function incompleteLabel(uuid: Uuid): string {
  return `incomplete.${uuid}`;
}

interface Draft {
  readonly container: Container;
  readonly values: ValueWriter;
  readonly label: string | undefined;
  readonly props: PropValues;
}

class Importer {
  /** Set from the moment at which the container may exist. */
  private uuid: Uuid | undefined;
  private draft: Draft | undefined;
  private end: EndRecord | undefined;
  private hasS3Grants = false;

  constructor(
    private readonly pool: Pool,
    private readonly options: ImportOptions,
    private readonly scope: FailureScope,
  ) {}

  async apply(record: ArchiveRecord): Promise<void> {
    const { signal } = this.scope;
    signal.throwIfAborted();
    if (record.kind === 'container') return this.create(record);
    assert(this.draft, 'the container record comes first');
    const { container, values } = this.draft;
    this.hasS3Grants ||= record.kind === 'attribute' && S3_GRANTS.includes(record.name);
    if (record.kind === 'attribute') return container.setAttrs({ [record.name]: record.data }, { signal });
    if (record.kind === 'single' || record.kind === 'extents') return values.add(record);
    await values.flush();
    if (record.kind === 'times') await dfsWriteTimes(container, record, signal);
    else this.end = record;
  }

  async publish(): Promise<Imported> {
    assert(this.draft && this.end, 'all records were applied');
    const { container, label, props } = this.draft;
    this.scope.signal.throwIfAborted();
    const final = Object.entries(props).filter(
      ([name]) => FINAL_PROPERTIES.includes(name) && (name !== 'owner' || this.options.keepsOwner),
    );
    // Not abortable: the outcome has to be known.
    await container.setProps({ ...Object.fromEntries(final), ...(label !== undefined && { label }) });
    if (this.hasS3Grants && label !== undefined) {
      const remedy = `daos s3 reinstate ${this.pool.label ?? this.pool.uuid} ${label}`;
      this.options.notice(`its S3 grants and lifecycle rules are suspended, and its denials hold; to put them in force, run: ${remedy}`);
    }
    return { uuid: container.uuid, label, end: this.end };
  }

  async discard(): Promise<void> {
    const { pool, uuid } = this;
    if (uuid === undefined) return;
    await this.draft?.values.settled();
    // the container with a given UUID may be one that another process has completed
    await pool.contDestroy(this.options.uuid === undefined ? uuid : incompleteLabel(uuid), { force: true }).catch((error: unknown) => {
      if (isDaosError(error, 'NONEXIST')) return;
      const remedy = `daos container destroy --force ${pool.label ?? pool.uuid} ${uuid}`;
      this.options.notice(`the incomplete container could not be destroyed: ${describeError(error)}; run: ${remedy}`);
    });
  }

  private async create(record: ContainerRecord): Promise<void> {
    const { pool, options, scope } = this;
    if (record.snapshot === undefined) {
      throw new DaosError('INVAL', 'the file has only properties and attributes; it is for "daos filesystem copy --preserve-props"');
    }
    const label = options.label(record.label);
    if (label !== undefined && (await pool.contList({ signal: scope.signal })).some((other) => other.label === label)) {
      const remedy = label === KEYS_CONTAINER ? 'add these keys to it with "daos s3 reinstate POOL --keys FILE"' : 'choose another label';
      throw new ContextError(`pool ${pool.label ?? pool.uuid} already has a container "${label}"; ${remedy}`, new DaosError('EXIST'));
    }
    const props = { ...record.props, ...options.props };
    const uuid = (this.uuid = options.uuid ?? uuidGenerate());
    // Not abortable: the container could otherwise appear after `discard`.
    await pool.contCreate({
      uuid,
      // A label cannot be removed again.
      ...(label !== undefined && { label: incompleteLabel(uuid) }),
      props: { ...initialProps(props), acl: OWNER_ONLY_ACL },
    });
    const container = await pool.contOpen(uuid, { mode: 'ex', signal: scope.signal });
    this.draft = { container, values: new ValueWriter(container, scope), label, props };
  }
}

/** Defaults are left out, because the library warns about some properties whenever they are given. */
function initialProps(props: PropValues): PropValues {
  const isInitial = ([name, value]: [string, unknown]): boolean =>
    !FINAL_PROPERTIES.includes(name) && value !== CONTAINER_PROPERTIES.find(name)?.defaultValue;
  return Object.fromEntries(Object.entries(props).filter(isInitial));
}
