import { getU48, viewOf } from '../layout/bytes.js';
import { IndexKey } from '../layout/index_key.js';
import type { Store } from '../store.js';
import type { UmemEntry } from '../umem/umem.js';

/** Rows that are read in one go. */
const PAGE_ROWS = 64;
/** Shared, because aggregation makes a `ChildRows` for each dkey. */
const FROM = new IndexKey();
const TO = new IndexKey();

/**
 * The heads below one parent, page by page: a page is what the index holds now. Rows of removed keys, which only keep
 * the place of their successors, are left out.
 */
export class ChildRows {
  private isAtEnd = false;

  constructor(
    private readonly store: Store,
    private readonly space: number,
    private readonly parentNo: number,
    /** The index key after which it goes on. */
    private last?: Uint8Array,
  ) {}

  /** The next rows; undefined: there are no more. */
  page(): UmemEntry[] | undefined {
    if (this.isAtEnd) return undefined;
    const { heads, umem } = this.store;
    heads.writeBack();
    if (this.last) FROM.assign(this.last).u8(0);
    else FROM.space(this.space).u48(this.parentNo);
    const to = TO.space(this.space).u48(this.parentNo).toPrefixEnd();
    const rows = [...umem.range({ from: FROM, to, limit: PAGE_ROWS })];
    this.last = rows.at(-1)?.key;
    this.isAtEnd = rows.length < PAGE_ROWS;
    return rows.filter(({ value }) => getU48(viewOf(value), 0) !== 0);
  }
}

/** True when nothing is filed below a head but places of removed keys. */
export function isChildless(store: Store, space: number, parentNo: number): boolean {
  const rows = new ChildRows(store, space, parentNo);
  for (let page = rows.page(); page; page = rows.page()) if (page.length > 0) return false;
  return true;
}
