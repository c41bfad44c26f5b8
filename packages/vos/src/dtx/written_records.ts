import { DaosError } from '@daos/common';

import { AkeyHead, ObjectHead, type AkeyPath, type Head, type KeyPath } from '../layout/head.js';
import type { Store } from '../store.js';
import type { Meter } from '../usage/meter.js';
import type { ActiveDtx, DtxRecord } from './active_dtx.js';

/** What open transactions have written into logs and values. */
export class WrittenRecords {
  constructor(
    private readonly store: Store,
    private readonly meter: Meter,
  ) {}

  /** What the transaction wrote counts for everybody. What was discarded meanwhile is not there any more. */
  settleAll(dtx: ActiveDtx): void {
    const { heads } = this.store;
    for (const record of dtx.records) this.settle(dtx, record);
    for (const place of dtx.objects) {
      const object = heads.current(place);
      if (object instanceof ObjectHead && dtx.epoch <= object.maxWrite && object.wrote(dtx.epoch)) heads.modified(object);
    }
  }

  private settle(dtx: ActiveDtx, record: DtxRecord): void {
    const { heads, singles, extents } = this.store;
    const head = heads.current(record.place);
    if (!head) return;
    if (record.kind === 'log') {
      if (!head.log.hasEntry(record.epoch, dtx.owner)) return;
      head.log.persist(record.epoch, dtx.owner);
    } else if (record.kind === 'single') singles.setOwner(akeyOf(head), record.epoch, dtx.owner, 0);
    else extents.setOwner(akeyOf(head), record, 0);
    heads.modified(head);
  }

  takeBack(dtx: ActiveDtx, record: DtxRecord): void {
    const { meter } = this;
    const head = this.store.heads.current(record.place);
    if (!head) return;
    const remove = (): void => this.remove(dtx, record, head);
    const path = record.path && this.currentPath(record.path);
    if (!path) {
      // a record that was loaded or migrated does not name its object
      meter.ledger.distrust();
      remove();
    } else if (record.kind !== 'log') meter.values(path as AkeyPath, record.kind === 'extent' ? record : undefined, remove);
    else if (head.log.at(record.epoch)?.punchMinor) meter.unpunch(path, remove);
    else meter.creation(path, remove);
  }

  /** Undefined when one of its heads has left the index. */
  private currentPath(path: KeyPath): KeyPath | undefined {
    const current = <H extends Head>(old: H | undefined): H | undefined => {
      const head = old && this.store.heads.current(old);
      return head?.no === old?.no ? (head as H | undefined) : undefined;
    };
    const [object, dkey, akey] = [current(path.object), current(path.dkey), current(path.akey)];
    return object && dkey?.no === path.dkey?.no && akey?.no === path.akey?.no ? { object, dkey, akey } : undefined;
  }

  private remove(dtx: ActiveDtx, record: DtxRecord, head: Head): void {
    const { heads, singles, extents } = this.store;
    if (record.kind === 'log') {
      if (!head.log.hasEntry(record.epoch, dtx.owner)) return;
      head.log.abort(record.epoch, dtx.owner);
    } else if (record.kind === 'single') singles.removeOwned(akeyOf(head), record.epoch, dtx.owner);
    else extents.delete(akeyOf(head), record);
    heads.modified(head);
  }

  /** Whether it is there, and the transaction's own. */
  isValid(dtx: ActiveDtx, { kind, place, epoch }: DtxRecord): boolean {
    const head = this.store.heads.current(place);
    if (!head) return false;
    return kind === 'log' ? head.log.hasEntry(epoch, dtx.owner) : head instanceof AkeyHead;
  }
}

function akeyOf(head: Head): AkeyHead {
  if (!(head instanceof AkeyHead)) throw new DaosError('IO', 'a transaction names a value outside of an akey');
  return head;
}
