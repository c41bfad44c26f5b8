const PAGE_BYTES = 4096;
const ZEROS = new Uint8Array(PAGE_BYTES);

/** The bytes of a sparse file. */
export class Content {
  length = 0;
  private readonly pages = new Map<number, Uint8Array>();

  /** The ranges that may hold other bytes than zeros. */
  storedRanges(): [offset: number, length: number][] {
    return [...this.pages.keys()].map((number) => [number * PAGE_BYTES, PAGE_BYTES]);
  }

  write(offset: number, data: Uint8Array): void {
    this.length = Math.max(this.length, offset + data.length);
    forPages(offset, data.length, (number, within, at, count) => {
      const part = data.subarray(at, at + count);
      let page = this.pages.get(number);
      if (!page && Buffer.compare(part, ZEROS.subarray(0, count)) === 0) return;
      if (!page) this.pages.set(number, (page = new Uint8Array(PAGE_BYTES)));
      page.set(part, within);
    });
  }

  /** Cuts, or extends with zeros. */
  truncate(length: number): void {
    for (const [number, page] of length < this.length ? this.pages : []) {
      if (number * PAGE_BYTES >= length) this.pages.delete(number);
      else page.fill(0, length - number * PAGE_BYTES);
    }
    this.length = length;
  }

  read(offset: number, length: number): Uint8Array {
    const bytes = new Uint8Array(Math.max(0, Math.min(length, this.length - offset)));
    this.readInto(offset, bytes);
    return bytes;
  }

  readInto(offset: number, into: Uint8Array): number {
    const length = Math.max(0, Math.min(into.length, this.length - offset));
    forPages(offset, length, (number, within, at, count) => {
      into.set((this.pages.get(number) ?? ZEROS).subarray(within, within + count), at);
    });
    return length;
  }

  copy(): Content {
    const copy = new Content();
    copy.length = this.length;
    for (const [number, page] of this.pages) copy.pages.set(number, page.slice());
    return copy;
  }
}

/** Splits a range at page boundaries. `within` counts from the start of the page, `at` from that of the range. */
function forPages(offset: number, length: number, visit: (page: number, within: number, at: number, count: number) => void): void {
  for (let at = 0; at < length;) {
    const within = (offset + at) % PAGE_BYTES;
    const count = Math.min(PAGE_BYTES - within, length - at);
    visit((offset + at - within) / PAGE_BYTES, within, at, count);
    at += count;
  }
}
