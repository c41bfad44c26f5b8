import { BulkBudget } from './bulk_budget.js';

/**
 * What the requests of one kind of sender hold in a context. Clients and engines have one each: a request of an engine is a part
 * of what some client has asked that engine, so if both kinds shared, engines full of clients' data would wait for each other.
 */
export class RequestMemory {
  /** Data that is pulled. */
  readonly pulled: BulkBudget;
  private inline = 0;

  /** `onRoom` is called when no more is held than is allowed, after it was. */
  constructor(
    pulledBytesMax: number,
    private readonly inlineBytesMax: number,
    private readonly onRoom: () => void,
  ) {
    this.pulled = new BulkBudget(pulledBytesMax);
  }

  /** Bytes that came with requests. */
  get inlineBytes(): number {
    return this.inline;
  }

  /** Too much is held to read on. */
  get isFull(): boolean {
    return this.inline >= this.inlineBytesMax;
  }

  /** A request came in, or was answered. */
  account(bytes: number): void {
    const wasFull = this.isFull;
    this.inline += bytes;
    if (wasFull && !this.isFull) this.onRoom();
  }
}
