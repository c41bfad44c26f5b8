import { ROW_CHECKSUM_BYTES } from '../integrity/row_checksum.js';

/** What LMDB puts before the rows of a page, before a row, and into the page's table of rows. */
const PAGE_HEADER_BYTES = 16;
const ROW_HEADER_BYTES = 8;
const ROW_SLOT_BYTES = 2;
/** So many rows fit into a page at least: a longer one has its value in pages of its own, and their number in the row. */
const ROWS_MIN = 2;
const PAGE_NUMBER_BYTES = 8;
/** Rows that come in order between others leave pages behind that are half full. */
const FILL_MIN = 0.5;

/** Tells for indexes with pages of one size what a row may take there. */
export class PageShare {
  private readonly rowBytesMax: number;

  constructor(private readonly pageBytes: number) {
    const evenShare = Math.floor((pageBytes - PAGE_HEADER_BYTES) / ROWS_MIN / 2) * 2;
    this.rowBytesMax = evenShare - ROW_SLOT_BYTES;
  }

  /**
   * Bytes of the index that a row may take once it is in LMDB, at the worst filling of its pages: what a checkpoint makes of
   * the rows must not eat into the space that is set aside.
   */
  of(keyBytes: number, payloadBytes: number): number {
    const valueBytes = payloadBytes + ROW_CHECKSUM_BYTES;
    const row = ROW_HEADER_BYTES + keyBytes + valueBytes;
    if (row <= this.rowBytesMax) return this.inLeaf(row, keyBytes);
    const pages = Math.ceil((PAGE_HEADER_BYTES + valueBytes) / this.pageBytes);
    return pages * this.pageBytes + this.inLeaf(ROW_HEADER_BYTES + keyBytes + PAGE_NUMBER_BYTES, keyBytes);
  }

  /** Of a leaf page, and of the row for that page in the page above. */
  private inLeaf(row: number, keyBytes: number): number {
    const perPage = Math.floor((this.pageBytes - PAGE_HEADER_BYTES) / (row + ROW_SLOT_BYTES));
    const above = (ROW_HEADER_BYTES + ROW_SLOT_BYTES + keyBytes) / FILL_MIN;
    return Math.ceil((this.pageBytes + above) / (perPage * FILL_MIN));
  }
}
