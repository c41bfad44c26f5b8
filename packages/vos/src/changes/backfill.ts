import { EPOCH_MAX, IodType, type Epoch } from '@daos/common';

import { Pacer, type SliceOptions } from '../aggregate/pacer.js';
import { Path } from '../aggregate/path.js';
import { ChildRows } from '../aggregate/rows.js';
import type { Container } from '../container_state.js';
import { EMPTY } from '../layout/bytes.js';
import { AkeyHead, ObjectHead, type Head } from '../layout/head.js';
import { PREFIX_BYTES } from '../layout/heads.js';
import { Space } from '../layout/spaces.js';
import { SPACE_PER_UPDATE_BYTES } from '../space.js';
import type { ExtentRef } from '../value/extent/extent_ref.js';

export interface BackfillOptions extends SliceOptions {
  /** A snapshot was destroyed, and no scan has reclaimed its data yet. All versions become pending then, so that aggregation finds them. */
  readonly isScanOwed?: boolean;
}

/** Versions that are read in one go. */
const PAGE_VERSIONS = 64;

/**
 * Completes the change log of a container that was written under an older layout, from the epochs of its stored versions. What is
 * aggregated is filed, and the rest becomes pending. Writers log their own changes meanwhile. After an interruption it starts over.
 */
export class Backfill {
  private readonly pacer: Pacer;
  private readonly hae: Epoch;
  /** Versions up to this epoch are aggregated and follow no snapshot: the log needs none of them. */
  private readonly floor: Epoch;

  /** `snapshots` ascend, and include all up to the highest aggregated epoch. */
  constructor(
    private readonly container: Container,
    private readonly snapshots: readonly Epoch[],
    options: BackfillOptions,
  ) {
    this.pacer = new Pacer(container.store.umem, () => container.checkOpen(), options);
    this.hae = options.isScanOwed ? 0n : container.hae;
    const [first = EPOCH_MAX] = snapshots;
    this.floor = first < this.hae ? first : this.hae;
  }

  /** False when the index is full. DER_BUSY beside an aggregation, DER_OP_CANCELED. */
  async run(): Promise<boolean> {
    const { container } = this;
    const release = container.exclusion.aggregate({ lo: 0n, hi: this.hae });
    try {
      for await (const object of this.children(Space.OBJECT, undefined)) if (!(await this.object(object))) return false;
      container.changes.markComplete();
      await container.store.umem.durable();
      return true;
    } finally {
      release();
    }
  }

  private async object(path: Path): Promise<boolean> {
    const object = path.current();
    if (!(object instanceof ObjectHead) || object.maxWrite <= this.floor) return true;
    for (const { epoch, punchMinor } of object.log.entries()) if (punchMinor > 0 && !this.add(epoch, object, undefined)) return false;
    for await (const child of this.children(Space.DKEY, path)) {
      const dkey = child.current();
      if (dkey) for await (const epoch of this.epochsOf(child)) if (!this.add(epoch, object, dkey)) return false;
    }
    return true;
  }

  private add(epoch: Epoch, object: Head, dkey: Head | undefined): boolean {
    const { changes } = this.container;
    if (epoch <= this.floor) return true;
    if (epoch <= this.hae) {
      const snapshot = this.snapshots.findLast((at) => at < epoch) ?? -1n;
      return changes.file(snapshot + 1n, { object: object.key, sortKey: dkey?.indexKey.subarray(PREFIX_BYTES) ?? EMPTY });
    }
    if (!changes.hasSpaceFor(SPACE_PER_UPDATE_BYTES)) return false;
    changes.note(epoch, object, dkey);
    return true;
  }

  /** The epochs in the logs and values of a dkey, without most repetitions. */
  private async *epochsOf(dkey: Path): AsyncGenerator<Epoch> {
    const seen = new Set<Epoch>();
    for await (const versions of this.versionsOf(dkey)) {
      if (seen.size > PAGE_VERSIONS) seen.clear();
      for (const { epoch } of versions) {
        if (!seen.has(epoch)) yield epoch;
        seen.add(epoch);
      }
      if (this.pacer.spend('scan')) await this.pacer.pause();
    }
  }

  private async *versionsOf(dkey: Path): AsyncGenerator<readonly Version[]> {
    yield dkey.current()?.log.entries() ?? [];
    for await (const akey of this.children(Space.AKEY, dkey)) {
      yield akey.current()?.log.entries() ?? [];
      yield* this.singlesOf(akey);
      yield* this.extentsOf(akey);
    }
  }

  private *singlesOf(akey: Path): Generator<readonly Version[]> {
    for (let hi = EPOCH_MAX; hi > this.floor;) {
      const head = akey.current();
      if (!(head instanceof AkeyHead) || head.kind !== IodType.SINGLE) return;
      const page: Version[] = [];
      for (const record of this.container.store.singles.versions(head, this.floor, hi)) if (page.push(record) === PAGE_VERSIONS) break;
      yield page;
      hi = (page[PAGE_VERSIONS - 1]?.epoch ?? 0n) - 1n;
    }
  }

  private *extentsOf(akey: Path): Generator<readonly Version[]> {
    const query = { epr: { lo: this.floor, hi: EPOCH_MAX }, limit: PAGE_VERSIONS, examinedMax: PAGE_VERSIONS, isResumable: true };
    let from: ExtentRef | undefined;
    do {
      const head = akey.current();
      if (!(head instanceof AkeyHead) || head.kind !== IodType.ARRAY) return;
      const { entries, next } = this.container.store.extents.records(head, { ...query, from });
      yield entries.map(({ record }) => record);
      from = next;
    } while (from);
  }

  private async *children(space: number, parent: Path | undefined): AsyncGenerator<Path> {
    const { store, no } = this.container;
    const rows = new ChildRows(store, space, parent?.no ?? no);
    for (let page = rows.page(); page; page = rows.page()) {
      for (const { key } of page) {
        if (parent && !parent.current()) return;
        const head = store.heads.at(key);
        if (head) yield new Path(store.heads, head, parent);
        if (this.pacer.spend('scan')) await this.pacer.pause();
      }
    }
  }
}

interface Version {
  readonly epoch: Epoch;
}
