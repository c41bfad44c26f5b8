import { isDeepStrictEqual } from 'node:util';

import type { Container, Pool, Snapshot } from '@daos/client';
import { isDaosError, type Epoch } from '@daos/common';
import { assert } from '@daos/gurt';

import type { FailureScope } from '../failure_scope.js';
import type { AttributeRecord, ContainerRecord, ObjectRecord } from '../records.js';
import { refusal } from '../refusal.js';
import { snapshotsDiffer } from './differs.js';
import type { Destination, ImportOptions, Importer } from './importer.js';
import { ObjectWriter } from './object_writer.js';
import { Rewrite, dropSnapshot } from './rewrite.js';
import { isRestoredName, restoredName } from './snapshot_names.js';

/** The one before the last stays for the clients that are reading it. */
const RESTORED_SNAPSHOTS_KEPT = 2;
const ALLOCATION_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * Applies the changes between two snapshots of an original to its restored copy, as one `Rewrite`.
 *
 * 1. The copy must have a snapshot that equals the first one, and must not have changed since.
 * 2. The objects are written, and then the attributes.
 * 3. The commit takes the snapshot that the next increment needs.
 */
export class Increment implements Importer {
  private readonly attributes = new Map<string, Uint8Array>();
  private running: { readonly rewrite: Rewrite; readonly writer: ObjectWriter } | undefined;
  private wasModified = false;

  constructor(
    private readonly pool: Pool,
    private readonly original: ContainerRecord & { readonly snapshot: Epoch; readonly since: Epoch },
    private readonly options: ImportOptions,
    private readonly scope: FailureScope,
  ) {}

  async begin(): Promise<void> {
    const { options, scope } = this;
    const container = await this.open();
    const base = await this.findBase(container);
    const rewrite = await Rewrite.begin(container, 'restore', options.force ? 'evict' : 'keep');
    this.running = { rewrite, writer: new ObjectWriter(container, scope, options.progress) };
    this.wasModified = await snapshotsDiffer(container, [base.epoch, rewrite.stable], rewrite.superblock, scope.signal);
    if (this.wasModified && !options.force) {
      throw refusal('MISMATCH', `container ${nameOf(container)} was modified after its snapshot ${base.name}; --force rolls that back`);
    }
    if (this.wasModified || rewrite.isResumed) await rewrite.revert(base.epoch, scope.signal);
  }

  async apply(record: AttributeRecord | ObjectRecord): Promise<void> {
    assert(this.running, 'the import has begun');
    if (record.kind === 'attribute') this.attributes.set(record.name, record.data);
    else await this.running.writer.add(record);
  }

  async publish(): Promise<Destination> {
    assert(this.running, 'the import has begun');
    const { rewrite, writer } = this.running;
    const { container, superblock, stable } = rewrite;
    const { original } = this;
    const { notice } = this.options;
    await writer.finish(superblock, original.since);
    await this.advanceAllocator(container);
    await this.replaceAttributes(container);
    const snapshot = restoredName(original.uuid, original.snapshot);
    this.running = undefined;
    await rewrite.commit(snapshot);
    if (this.wasModified) notice(`the modifications that were rolled back are in snapshot 0x${stable.toString(16)}`);
    else await dropSnapshot(container, stable, notice);
    for (const { epoch } of (await restoredSnapshots(container)).slice(0, -RESTORED_SNAPSHOTS_KEPT))
      await dropSnapshot(container, epoch, notice);
    await this.compareAcl(container);
    return { uuid: container.uuid, label: container.label, snapshot };
  }

  async discard(): Promise<void> {
    await this.running?.writer.settled();
    await this.running?.rewrite.abort(this.options.notice);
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
    const { uuid, since, snapshot } = this.original;
    const restored = await restoredSnapshots(container);
    const [base, result] = [since, snapshot].map((epoch) => restored.find(({ name }) => name === restoredName(uuid, epoch)));
    const last = restored.at(-1);
    if (result) throw refusal('ALREADY', `container ${nameOf(container)} already has this backup, as its snapshot ${result.name}`);
    if (base && (base === last || this.options.force)) return base;
    const state = last
      ? `is at ${last.name}; restore the increments in their order`
      : 'was not restored from a backup of an existing snapshot; begin with: daos container backup --snap';
    throw refusal('MISMATCH', `wrong base: the archive follows ${restoredName(uuid, since)}, but container ${nameOf(container)} ${state}`);
  }

  /** So that the copy never allocates the ID of an object that it has just received. */
  private async advanceAllocator(container: Container): Promise<void> {
    const [[own], wanted] = [await container.getProps(['alloc_oid']), this.original.props['alloc_oid']];
    if (typeof own?.value !== 'bigint' || typeof wanted !== 'bigint') return;
    for (let left = wanted - own.value; left > 0n; left -= ALLOCATION_MAX) {
      await container.allocOids(Number(left < ALLOCATION_MAX ? left : ALLOCATION_MAX));
    }
  }

  private async replaceAttributes(container: Container): Promise<void> {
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

async function restoredSnapshots(container: Container): Promise<Snapshot[]> {
  return (await container.snapshots()).filter(({ name }) => isRestoredName(name));
}

function nameOf({ label, uuid }: Container): string {
  return label ?? uuid;
}
