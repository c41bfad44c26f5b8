import { getU48, setU48, viewOf } from '../layout/bytes.js';
import { IndexKey } from '../layout/index_key.js';
import { Meta, Space } from '../layout/spaces.js';
import type { Umem } from '../umem/umem.js';

/** The row with the start of the last scrubber pass: Unix time in ms, u48. Releases that do not know it ignore it. */
export class LastPassRow {
  private readonly key = new IndexKey().space(Space.META).u8(Meta.SCRUBBED);

  constructor(private readonly umem: Umem) {}

  load(): number | undefined {
    const row = this.umem.get(this.key);
    return row && getU48(viewOf(row), 0);
  }

  /** Becomes durable with the next batch. Throws when the index takes no modifications. */
  save(wallMs: number): void {
    const row = new Uint8Array(6);
    setU48(viewOf(row), 0, wallMs);
    this.umem.touch();
    this.umem.put(this.key, row);
  }
}
