import { COSTLY_ASSERTS, assert, getLogger } from '@daos/gurt';

import { Pacer, type SliceOptions } from '../aggregate/pacer.js';
import { ChildRows } from '../aggregate/rows.js';
import type { Container } from '../container_state.js';
import { DkeyHead, ObjectHead, type KeyPath } from '../layout/head.js';
import { PREFIX_BYTES } from '../layout/heads.js';
import { IndexKey } from '../layout/index_key.js';
import { Space } from '../layout/spaces.js';
import { unitOidDecode } from '../layout/unit_oid.js';
import { SPACE_PER_VALUE_BYTES } from '../space.js';
import { addTo, type Tally } from './charges.js';
import { KeyScan, dkeyPathOf } from './key_scan.js';
import { shareOf, type CountUnderWay, type Ledger } from './ledger.js';

/**
 * Counts all objects of a container shard, or only those whose tallies are not known to be right, and corrects the ledger. Modifications
 * and other counts go on between its slices. DER_OP_CANCELED, DER_NO_HDL, DER_NOSPACE.
 */
export async function countUsage(container: Container, which: 'all' | 'unsettled', options: SliceOptions): Promise<void> {
  const { counts, usage } = container.ledger;
  const count = new UsageCount(container, options);
  counts.push(count);
  try {
    if (which === 'all' || !usage.isTrusted) await count.all();
    await count.marked();
  } finally {
    counts.splice(counts.indexOf(count), 1);
  }
  if (count.errors === 0) return;
  getLogger('vos').warn(`corrected ${count.errors} errors in the stored use of container ${container.uuid}`);
  if (COSTLY_ASSERTS) assert(false, 'the stored use of a container equals a full count');
}

/** The sum of the rows up to an index key. */
class Progress implements Tally {
  usedBytes = 0;
  storedBytes = 0;
  last: Uint8Array | undefined;

  addIfPassed({ indexKey }: ObjectHead | DkeyHead, usedBytes: number, storedBytes: number): void {
    if (this.last && Buffer.compare(indexKey, this.last) <= 0) addTo(this, usedBytes, storedBytes);
  }
}

class UsageCount implements CountUnderWay {
  /** Figures that were taken for right, and were not. */
  errors = 0;
  private readonly pacer: Pacer;
  private readonly ledger: Ledger;
  private readonly objects = new Progress();
  /** The object that is being counted, and its dkey if that takes several slices. */
  private objectNo = 0;
  private slicedDkeyNo: number | undefined;
  private dkeys = new Progress();
  /** The object has changed where the count cannot tell whether it has seen that. */
  private isEstimate = false;

  constructor(
    private readonly container: Container,
    options: SliceOptions,
  ) {
    this.pacer = new Pacer(container.store.umem, () => container.checkOpen(), options);
    this.ledger = container.ledger;
  }

  objectChanged(object: ObjectHead, dkey: DkeyHead | undefined, usedBytes: number, storedBytes: number): void {
    if (object.no !== this.objectNo) return;
    if (!dkey || dkey.no === this.slicedDkeyNo) this.isEstimate = true;
    else this.dkeys.addIfPassed(dkey, usedBytes, storedBytes);
    // the object is being punched
    if (!dkey && usedBytes < 0) this.dkeys.usedBytes = 0;
  }

  totalChanged(object: ObjectHead, usedBytes: number, storedBytes: number): void {
    this.objects.addIfPassed(object, usedBytes, storedBytes);
  }

  async all(): Promise<void> {
    const { objects, ledger } = this;
    const { doubts, usage } = ledger;
    for (let key = this.next(Space.OBJECT); key; key = this.next(Space.OBJECT, key)) {
      const object = this.container.heads.at(key);
      assert(object instanceof ObjectHead, 'a row of an object has its head');
      objects.last = key;
      addTo(objects, shareOf(object, object.usedBytes), shareOf(object, object.storedBytes));
      await this.object(object);
    }
    if (ledger.doubts !== doubts) return;
    if (usage.isTrusted && !isSame(objects, usage.total)) this.errors++;
    ledger.trust(objects);
  }

  async marked(): Promise<void> {
    const { heads, no } = this.container;
    for (let key = this.next(Space.USAGE); key; key = this.next(Space.USAGE, key)) {
      const oid = key.subarray(PREFIX_BYTES);
      const object = heads.findObject(no, unitOidDecode(oid));
      if (object) await this.object(object);
      else this.ledger.unmark(oid);
    }
  }

  /** One at a time: a page would lack the rows that are added while it is worked on. */
  private next(space: number, after?: Uint8Array): Uint8Array | undefined {
    const { heads, store, no } = this.container;
    heads.writeBack();
    const from = (after ? new IndexKey().assign(after) : new IndexKey().space(space).u48(no)).u8(0);
    const [row] = store.umem.range({ from, to: new IndexKey().space(space).u48(no).toPrefixEnd(), limit: 1 });
    return row?.key;
  }

  private async object(first: ObjectHead): Promise<void> {
    const { container, pacer, ledger } = this;
    const { doubts } = ledger;
    this.objectNo = first.no;
    this.dkeys = new Progress();
    this.isEstimate = container.holds.isDiscarding(first.no);
    for (;;) {
      const object = container.heads.current(first);
      if (!(object instanceof ObjectHead) || object.no !== first.no || ledger.doubts !== doubts) return;
      const waiting = this.slice(object);
      if (!waiting) {
        this.adopt(object);
        break;
      }
      await waiting;
    }
    if (pacer.spend('scan')) await pacer.pause();
  }

  /** Counts the next dkeys until it has to pause. Undefined when it has reached the end without a pause. */
  private slice(object: ObjectHead): Promise<void> | undefined {
    const { store, meter } = this.container;
    const rows = new ChildRows(store, Space.DKEY, object.no, this.dkeys.last);
    for (let page = rows.page(); page; page = rows.page()) {
      for (const row of page) {
        const path = dkeyPathOf(object, row, store.umem);
        const tally = new KeyScan(meter.present, 'both').atOnce(path);
        this.dkeys.last = row.key;
        this.checkTally(path, tally);
        if (!tally) return this.largeDkey(path);
        addTo(this.dkeys, tally.usedBytes, tally.storedBytes);
        if (this.pacer.spend('scan')) return this.pacer.pause();
      }
    }
    return undefined;
  }

  /** A change of an unknown amount leaves the tallies of dkeys outdated. */
  private checkTally({ object, dkey }: KeyPath, counted: Tally | undefined): void {
    if (!object.hasDkeyTallies || dkey?.usedBytes === undefined || dkey.usedBytes === counted?.usedBytes) return;
    if (counted && this.ledger.isExact(object)) this.errors++;
    const head = this.container.heads.current(dkey);
    if (head instanceof DkeyHead) this.ledger.dropTally(head);
  }

  private async largeDkey(path: KeyPath): Promise<void> {
    const scan = new KeyScan(this.container.meter.present, 'both');
    this.slicedDkeyNo = path.dkey?.no;
    for (const _rows of scan.steps(path)) if (this.pacer.spend('scan')) await this.pacer.pause();
    this.slicedDkeyNo = undefined;
    addTo(this.dkeys, scan.usedBytes, scan.storedBytes);
  }

  private adopt(object: ObjectHead): void {
    const { ledger, dkeys, isEstimate } = this;
    const wasExact = ledger.isExact(object);
    if (wasExact && (isEstimate || isSame(dkeys, object))) return;
    if (wasExact) this.errors++;
    // the head of an earlier release grows
    this.container.store.space.checkPunch(SPACE_PER_VALUE_BYTES);
    ledger.adjust(object, dkeys.usedBytes - object.usedBytes, dkeys.storedBytes - object.storedBytes);
    if (isEstimate) ledger.mark(object);
    else ledger.unmark(object.key);
  }
}

function isSame(a: Tally, b: Tally): boolean {
  return a.usedBytes === b.usedBytes && a.storedBytes === b.storedBytes;
}
