import { EPOCH_MAX, IodType } from '@daos/common';

import { Pacer, type SliceOptions } from '../aggregate/pacer.js';
import { Path } from '../aggregate/path.js';
import { ChildRows } from '../aggregate/rows.js';
import type { Container } from '../container_state.js';
import { Intent, type DtxView } from '../dtx/view.js';
import { AkeyHead, ObjectHead, type Head } from '../layout/head.js';
import { Space } from '../layout/spaces.js';
import { unitOidDecode } from '../layout/unit_oid.js';
import { USAGE_PER_KEY_BYTES, usageShareOf } from './usage.js';

const PRESENT = EPOCH_MAX - 1n;
/** Rows of an array that are read in one step. */
const WINDOW_ROWS = 64;

/** Counts a container shard's current keys and values, in slices, from the index alone. Returns the bytes. DER_OP_CANCELED, DER_NO_HDL. */
export function countUsage(container: Container, options: SliceOptions): Promise<number> {
  return container.usage.count(() => new UsageScan(container, options).below(undefined, Space.OBJECT, container.no));
}

class UsageScan {
  private readonly pacer: Pacer;
  /** Undecided transactions count as committed. One that is aborted tells `Usage`. */
  private readonly viewer: DtxView;

  constructor(
    private readonly container: Container,
    options: SliceOptions,
  ) {
    this.pacer = new Pacer(container.store.umem, () => container.checkOpen(), options);
    this.viewer = container.dtx.view(Intent.CHECK);
  }

  async below(parent: Path | undefined, space: number, parentNo: number): Promise<number> {
    const { store } = this.container;
    const rows = new ChildRows(store, space, parentNo);
    let bytes = 0;
    for (let page = rows.page(); page; page = rows.page()) {
      for (const { key } of page) {
        const head = store.heads.at(key);
        if (head) bytes += await this.bytesOf(new Path(store.heads, head, parent), head);
        if (this.pacer.spend('scan')) await this.pacer.pause();
      }
    }
    return bytes;
  }

  private async bytesOf(path: Path, head: Head): Promise<number> {
    if (!path.current() || !path.stateAt(PRESENT, this.viewer).exists) return 0;
    if (head instanceof ObjectHead) return usageShareOf(unitOidDecode(head.key).oid) * (await this.below(path, Space.DKEY, head.no));
    const own = USAGE_PER_KEY_BYTES + head.key.length;
    if (!(head instanceof AkeyHead)) return own + (await this.below(path, Space.AKEY, head.no));
    if (head.kind === IodType.ARRAY) return own + (await this.arrayBytes(path));
    const { viewer } = this;
    const { punch } = path.stateAt(PRESENT, viewer);
    return own + (this.container.store.singles.find(head, { hi: PRESENT, bound: PRESENT, punch, viewer })?.size ?? 0);
  }

  private async arrayBytes(path: Path): Promise<number> {
    const { viewer } = this;
    let [bytes, from] = [0, 0n];
    for (let head = path.current(); head instanceof AkeyHead; head = path.current()) {
      const { punch } = path.stateAt(PRESENT, viewer);
      const { pieces, next } = this.container.store.extents.window(head, from, false, WINDOW_ROWS, { epoch: PRESENT, punch, viewer });
      for (const { lo, hi, record } of pieces) bytes += Number(hi - lo + 1n) * record.size;
      if (next === undefined) break;
      from = next;
      if (this.pacer.spend('scan')) await this.pacer.pause();
    }
    return bytes;
  }
}
