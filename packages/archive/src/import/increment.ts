import { isDeepStrictEqual } from 'node:util';

import type { Container, Pool, Snapshot } from '@daos/client';
import { isDaosError, type Epoch } from '@daos/common';
import { ClientState, TreeView } from '@daos/dfs/internal';
import { assert } from '@daos/gurt';

import type { FailureScope } from '../failure_scope.js';
import { holdRestored } from '../holds.js';
import { NEEDS_ORPHANS, baseIds, commonSnapshot, isRestored, lacksOrphans, resultIds, resultName } from '../lineage.js';
import type { AttributeRecord, ContainerRecord, ObjectRecord } from '../records.js';
import { refusal } from '../refusal.js';
import { advanceAllocator } from './allocator.js';
import { snapshotsDiffer } from './differs.js';
import type { Destination, ImportOptions, Importer } from './importer.js';
import { revertOrphans } from './inherited_orphans.js';
import { ObjectWriter } from './object_writer.js';
import { ORIGINAL_QUOTAS, QuotaChanges, quotasText } from './quotas.js';
import { Rewrite, dropSnapshot } from './rewrite.js';

/** The one before the last stays for the clients that are reading it. */
const RESTORED_SNAPSHOTS_KEPT = 2;
const S3_LIFECYCLE = 's3.lifecycle';

/**
 * Applies the changes between two snapshots of an original to a copy, as one `Rewrite`. In a failback, the standby is the original.
 *
 * 1. The copy must have a snapshot that equals the first one, and must not have changed since.
 * 2. The objects are written, and then the attributes.
 * 3. The commit takes the snapshot that the next increment needs.
 */
export class Increment implements Importer {
  private readonly attributes = new Map<string, Uint8Array>();
  private running: { readonly rewrite: Rewrite; readonly writer: ObjectWriter; readonly base: Epoch } | undefined;
  private quotas: QuotaChanges | undefined;
  /** Those of the copy. Unset for an archive of version 2, which brings the records of orphans itself. */
  private clients: ClientState | undefined;
  private wasModified = false;

  constructor(
    private readonly pool: Pool,
    private readonly original: ContainerRecord & { readonly snapshot: Epoch; readonly since: Epoch },
    private readonly options: ImportOptions,
    private readonly scope: FailureScope,
  ) {}

  async begin(): Promise<void> {
    const { original, options, scope } = this;
    const container = await this.open();
    const base = await this.findBase(container);
    const rewrite = await Rewrite.begin(container, 'restore', options.force ? 'evict' : 'keep');
    this.running = { rewrite, writer: new ObjectWriter(container, scope, { progress: options.progress }), base: base.epoch };
    this.wasModified = await snapshotsDiffer(container, [base.epoch, rewrite.stable], rewrite.superblock, scope.signal);
    if (this.wasModified && !options.force) {
      const remedy = '--force moves the modifications to a snapshot';
      throw refusal('MISMATCH', `container ${nameOf(container)} was modified after its snapshot ${titleOf(base)}; ${remedy}`);
    }
    await (this.quotas = new QuotaChanges(container, options.notice)).begin(original.props);
    if (this.wasModified || rewrite.isResumed) await rewrite.revert(base.epoch, scope.signal);
    const { superblock } = rewrite;
    if (!superblock) return;
    if (original.chain?.lineage) this.clients = await ClientState.read(superblock, new TreeView(container, undefined, scope.signal));
    else await revertOrphans(container, superblock, base.epoch, scope);
  }

  async apply(record: AttributeRecord | ObjectRecord): Promise<void> {
    assert(this.running, 'the import has begun');
    if (record.kind === 'attribute') return void this.attributes.set(record.name, record.data);
    const { writer } = this.running;
    const replaced = record.kind === 'punch' ? this.clients?.orphanOf(record.oid) : undefined;
    for (const key of replaced?.records ?? []) await writer.add({ kind: 'punch', ...key, isLive: false });
    await writer.add(record);
  }

  async publish(): Promise<Destination> {
    assert(this.running, 'the import has begun');
    const { rewrite, writer, base } = this.running;
    const { container, superblock, stable } = rewrite;
    const { original } = this;
    const { notice } = this.options;
    await writer.finish(superblock, { since: original.since, base });
    await advanceAllocator(container, original.props);
    await this.replaceAttributes(container);
    const snapshot = resultName(original);
    this.running = undefined;
    await rewrite.commit(snapshot);
    await this.quotas?.commit();
    if (this.wasModified) notice(`the modifications that were rolled back are in snapshot 0x${stable.toString(16)}`);
    else await dropSnapshot(container, stable, notice);
    await holdRestored(container, original, { result: snapshot, base }, notice);
    for (const { epoch, holds } of (await container.snapshots()).filter(isRestored).slice(0, -RESTORED_SNAPSHOTS_KEPT)) {
      if (!holds) await dropSnapshot(container, epoch, notice);
    }
    await this.compareAcl(container);
    return { uuid: container.uuid, label: container.label, snapshot };
  }

  async discard(): Promise<void> {
    await this.running?.writer.settled();
    await this.running?.rewrite.abort(this.options.notice);
    await this.quotas?.abort();
  }

  private async open(): Promise<Container> {
    const { pool, options } = this;
    const label = options.label(this.original.label);
    if (label === undefined) throw refusal('INVAL', 'the archive is incremental, and needs the label of the container that it applies to');
    if (Object.keys(options.props).length > 0) throw refusal('INVAL', 'the archive is incremental, and cannot change properties');
    return pool.contOpen(label, { mode: 'rw', signal: this.scope.signal }).catch((error: unknown) => {
      if (!isDaosError(error, 'NONEXIST')) throw error;
      throw refusal('NONEXIST', `the archive is incremental, and there is no container "${label}"; restore the full backup first`);
    });
  }

  private async findBase(container: Container): Promise<Snapshot> {
    const { original } = this;
    const name = nameOf(container);
    if (container.uuid === original.uuid) {
      throw refusal('MISMATCH', `wrong base: the archive is an increment of container ${name} itself; name the copy that it applies to`);
    }
    const snapshots = await container.snapshots();
    const [base, result] = [baseIds(original), resultIds(original)].map((ids) => commonSnapshot(container.uuid, snapshots, ids));
    const last = snapshots.findLast(isRestored);
    if (result) throw refusal('ALREADY', `container ${name} already has this backup, as its snapshot ${titleOf(result)}`);
    if (base && lacksOrphans(base) && !original.chain?.lineage) throw refusal('MISMATCH', NEEDS_ORPHANS);
    if (base && (base.epoch >= (last?.epoch ?? 0n) || this.options.force)) return base;
    const state = last
      ? `is at ${last.name}; restore the increments in their order, or ${base ? 'return to that base with --force' : 'write one with --since-common'}`
      : 'has no such snapshot; write the increment with --since-common, or begin with: daos container backup --hold';
    throw refusal('MISMATCH', `wrong base: the archive follows ${baseIds(original)[0]}, but container ${name} ${state}`);
  }

  private async replaceAttributes(container: Container): Promise<void> {
    const lifecycle = this.attributes.get(S3_LIFECYCLE);
    // In a failback, the rules return to the container for which they were sealed. It is a standby now, and must not expire objects.
    if (lifecycle) this.attributes.set(S3_LIFECYCLE, (await import('@daos/s3/internal')).suspendedIn(container.uuid, lifecycle));
    const quotas = quotasText(this.original.props);
    if (quotas !== undefined) this.attributes.set(ORIGINAL_QUOTAS, Buffer.from(quotas));
    for (const name of await container.listAttrs()) if (!this.attributes.has(name)) await container.delAttrs([name]);
    for (const [name, data] of this.attributes) await container.setAttrs({ [name]: data });
  }

  /** The copy's ACL stays, because it may be what admits the account that restores. */
  private async compareAcl(container: Container): Promise<void> {
    const { acl } = this.original.props;
    const own = await container.getAcl().catch(() => undefined);
    if (!own || !acl || isDeepStrictEqual(own.entries, acl)) return;
    this.options.notice(`the ACL of container ${nameOf(container)} was not changed; that of the original is ${String(acl)}`);
  }
}

function nameOf({ label, uuid }: Container): string {
  return label ?? uuid;
}

function titleOf({ name, epoch }: Snapshot): string {
  return name ?? `0x${epoch.toString(16)}`;
}
