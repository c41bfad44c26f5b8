/** Entries per commit. Beyond this, a commit gets no cheaper per entry, and a failure repeats more. */
export const BATCH_ENTRIES_MAX = 256;
/** A batch is sent once it holds this much content and attributes. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** One batch commits while the next is being sent. */
const BATCHES_IN_FLIGHT = 2;

/** Collects items and sends them in batches. No timer is involved, so the number of commits does not depend on the speed of the source. */
export class BatchQueue<Item> {
  private items: Item[] = [];
  private bytes = 0;
  private readonly sending = new Set<Promise<void>>();

  /** `send` handles its own failures. */
  constructor(private readonly send: (items: readonly Item[]) => Promise<void>) {}

  get isIdle(): boolean {
    return this.items.length === 0 && this.sending.size === 0;
  }

  /** Never waits; the producer calls `ready` before it starts work that ends here. */
  add(item: Item, bytes: number): void {
    this.items.push(item);
    this.bytes += bytes;
    if (this.items.length >= BATCH_ENTRIES_MAX || this.bytes >= BATCH_BYTES_MAX) this.flush();
  }

  async ready(): Promise<void> {
    while (this.sending.size >= BATCHES_IN_FLIGHT) await Promise.race(this.sending);
  }

  /** Sends an incomplete batch too, and waits for all that were sent. */
  async drain(): Promise<void> {
    if (this.items.length > 0) this.flush();
    await Promise.all(this.sending);
  }

  private flush(): void {
    const sent = this.send(this.items).finally(() => this.sending.delete(sent));
    this.sending.add(sent);
    this.items = [];
    this.bytes = 0;
  }
}
