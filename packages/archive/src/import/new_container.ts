import type { Container, Pool, PropValues, Snapshot } from '@daos/client';
import { uuidOfCopy } from '@daos/client/internal';
import { CONTAINER_PROPERTIES, DaosError, isDaosError, uuidGenerate, type Epoch, type Uuid } from '@daos/common';
import { incompleteLabel } from '@daos/common/internal';
import { ContextError, describeError } from '@daos/control';
import type { CommonSnapshot } from '@daos/dfs/internal';
import { assert } from '@daos/gurt';
import { KEYS_CONTAINER } from '@daos/s3/keys';

import type { FailureScope } from '../failure_scope.js';
import { holdRestored } from '../holds.js';
import { isRestored, resultName } from '../lineage.js';
import { superblockOf, type AttributeRecord, type ContainerRecord, type ObjectRecord } from '../records.js';
import { advanceAllocator } from './allocator.js';
import type { Destination, ImportOptions, Importer, Translation } from './importer.js';
import { freeOrphans } from './inherited_orphans.js';
import { ObjectWriter } from './object_writer.js';
import { ORIGINAL_QUOTAS, quotasText } from './quotas.js';

const OWNER_ONLY_ACL: readonly string[] = ['A::OWNER@:rwdtTaAo'];
/** Set last: they make the container usable, and may take away the caller's access. The original may have exceeded its quota. */
const FINAL_PROPERTIES = ['root_oids', 'acl', 'owner', 'group', 'quota', 'total_quota', 'snap_schedule'];

interface Draft {
  readonly container: Container;
  readonly writer: ObjectWriter;
  readonly translation: Translation | undefined;
  readonly label: string | undefined;
  readonly props: PropValues;
  /** The last snapshot that was copied. The writer gets the changes since then. */
  readonly common?: CommonSnapshot;
}

/**
 * Creates a container from the records of a whole one.
 *
 * 1. The container is created under a temporary label, for its creator only, and is opened exclusively.
 * 2. It is filled. Objects keep their IDs, and the ID allocator continues beyond that of the original.
 * 3. One atomic change gives it its label, root objects, ACL and owner.
 *
 * After a failure or an abort before step 3, the container is destroyed.
 */
export class NewContainer implements Importer {
  /** Set from the moment at which the container may exist. */
  private uuid: Uuid | undefined;
  private draft: Draft | undefined;

  constructor(
    private readonly pool: Pool,
    private readonly original: ContainerRecord & { readonly snapshot: Epoch },
    private readonly options: ImportOptions,
    private readonly scope: FailureScope,
  ) {}

  async apply(record: AttributeRecord | ObjectRecord): Promise<void> {
    assert(this.draft, 'the import has begun');
    const { container, writer, translation } = this.draft;
    if (record.kind === 'attribute') return container.setAttrs({ [record.name]: record.data }, { signal: this.scope.signal });
    const translated = translation ? translation.apply(record) : record;
    if (translated) await writer.add(translated);
  }

  /** For when the container equals that snapshot of the original. */
  async copySnapshot(snapshot: Snapshot): Promise<void> {
    assert(this.draft, 'the import has begun');
    const { container, translation } = this.draft;
    await finishWriting(this.draft);
    // Under its own name it would pass for a base of increments, whose object IDs no longer apply.
    const name = translation && isRestored(snapshot) ? `copy.${snapshot.name}` : snapshot.name;
    const base = await container.createSnapshot({ name });
    this.draft = { ...this.draft, writer: new ObjectWriter(container, this.scope), common: { since: snapshot.epoch, base } };
    // With its hold, a series of backups would go on with increments that fit none of its archives.
    if (snapshot.holds)
      this.options.notice(`holds of snapshot ${name ?? `0x${base.toString(16)}`} not copied: ${snapshot.holds.join(', ')}`);
  }

  async publish(): Promise<Destination> {
    assert(this.draft, 'the import has begun');
    const { container, label, props } = this.draft;
    const { original } = this;
    await finishWriting(this.draft);
    const snapshot = original.chain?.isKept ? await this.takeBase(container) : undefined;
    const superblock = superblockOf(props);
    if (superblock && snapshot === undefined && !original.chain?.lineage) await freeOrphans(container, superblock, this.scope);
    const final = Object.entries(props).filter(
      ([name]) => FINAL_PROPERTIES.includes(name) && (name !== 'owner' || this.options.keepsOwner),
    );
    // Not abortable: the outcome has to be known.
    await container.setProps({ ...Object.fromEntries(final), ...(label !== undefined && { label }) });
    return { uuid: container.uuid, label, snapshot };
  }

  async discard(): Promise<void> {
    const { pool, uuid } = this;
    if (uuid === undefined) return;
    await this.draft?.writer.settled();
    // the container with a given UUID may be one that another process has completed
    await pool.contDestroy(this.options.uuid === undefined ? uuid : incompleteLabel(uuid), { force: true }).catch((error: unknown) => {
      if (isDaosError(error, 'NONEXIST')) return;
      const remedy = `daos container destroy --force ${pool.label ?? pool.uuid} ${uuid}`;
      this.options.notice(`the incomplete container could not be destroyed: ${describeError(error)}; run: ${remedy}`);
    });
  }

  async begin(): Promise<void> {
    const { pool, original: record, options, scope } = this;
    const label = options.label(record.label);
    if (label !== undefined && (await pool.contList({ signal: scope.signal })).some((other) => other.label === label)) {
      const remedy = label === KEYS_CONTAINER ? 'add these keys to it with "daos s3 reinstate POOL --keys FILE"' : 'choose another label';
      throw new ContextError(`pool ${pool.label ?? pool.uuid} already has a container "${label}"; ${remedy}`, new DaosError('EXIST'));
    }
    const props = { ...record.props, ...options.props };
    const uuid = (this.uuid = options.uuid ?? (superblockOf(props) ? uuidOfCopy(pool, record.uuid) : uuidGenerate()));
    // Not abortable: the container could otherwise appear after `discard`.
    await pool.contCreate({
      uuid,
      // A label cannot be removed again.
      ...(label !== undefined && { label: incompleteLabel(uuid) }),
      props: { ...initialProps(props), acl: OWNER_ONLY_ACL },
    });
    const container = await pool.contOpen(uuid, { mode: 'ex', signal: scope.signal });
    await options.admit?.(container);
    const translation = await options.translation?.(container);
    this.draft = { container, writer: new ObjectWriter(container, scope), translation, label, props: { ...props, ...translation?.props } };
  }

  /** Prepares the container for increments, and returns the name of their first base. */
  private async takeBase(container: Container): Promise<string> {
    const { original } = this;
    const [name, quotas] = [resultName(original), quotasText(original.props)];
    await advanceAllocator(container, original.props);
    if (quotas !== undefined) await container.setAttrs({ [ORIGINAL_QUOTAS]: quotas });
    await container.createSnapshot({ name });
    await holdRestored(container, original, { result: name }, this.options.notice);
    return name;
  }
}

function finishWriting({ writer, props, common }: Draft): Promise<void> {
  return writer.finish(common && superblockOf(props), common);
}

/** Defaults are left out, because the library warns about some properties whenever they are given. */
function initialProps(props: PropValues): PropValues {
  const isInitial = ([name, value]: [string, unknown]): boolean =>
    !FINAL_PROPERTIES.includes(name) && value !== CONTAINER_PROPERTIES.find(name)?.defaultValue;
  return Object.fromEntries(Object.entries(props).filter(isInitial));
}
