import type { Head } from './head.js';
import { HeadCache } from './head_cache.js';

/** New keys get one place for every 2^5 of the main cache. */
const PROBATION_SHIFT = 5;
const PROBATION_BITS_MIN = 1;

/**
 * The cache of dkey or akey heads. A new head waits in a small part, and enters the main part only if it was found there. So a stream of
 * new keys neither displaces the keys in use, nor lives long enough to reach V8's old generation, where collecting it costs far more.
 */
export class KeyCache<H extends Head> {
  private readonly main: HeadCache<H>;
  private readonly probation: HeadCache<H>;

  constructor(slotBits: number, onEvict: (head: H) => void) {
    this.main = new HeadCache(slotBits, onEvict);
    // The commit of an open transaction will need the head.
    const promote = (head: H): void => (head.isReused || !head.log.isCommitted ? this.main.add(head) : onEvict(head));
    this.probation = new HeadCache(Math.max(PROBATION_BITS_MIN, slotBits - PROBATION_SHIFT), promote);
  }

  /** Evicts nothing. */
  find(parent: number, key: Uint8Array, hash: number): H | undefined {
    const head = this.main.find(parent, key, hash) ?? this.probation.find(parent, key, hash);
    if (head) head.isReused = true;
    return head;
  }

  /** For a head that was read from the index. */
  add(head: H): void {
    this.main.add(head);
  }

  addNew(head: H): void {
    this.probation.add(head);
  }

  forget(head: H): void {
    this.main.forget(head);
    this.probation.forget(head);
  }

  clear(): void {
    this.main.clear();
    this.probation.clear();
  }
}
