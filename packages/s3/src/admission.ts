import { declaredSize } from './body/payload.js';
import { S3Error } from './errors.js';
import type { Exchange } from './http/exchange.js';
import { XML_BYTES_MAX } from './http/xml.js';

/** About what one request can hold in memory for as long as its client stalls. */
const SLOT_BYTES = 256 * 1024;
/** Any user can fill these. */
const SHARED_SLOTS = 512;
/** The rest is for users who hold fewer than `MODEST_SLOTS`. */
const SLOTS_MAX = 768;
const MODEST_SLOTS = 16;
/** Their bodies pass through in blocks. */
const STREAMED_OPERATIONS = ['PutObject', 'UploadPart', 'PostObject'];

/** Limits the requests in progress, and with them the gateway's memory, so that no single user can keep the others out. */
export class Admission {
  private readonly slotsByHolder = new Map<string, number>();
  private slots = 0;

  /** Returns what ends the admission. Throws SlowDown. */
  admit(holder: string, slots: number): () => void {
    const held = this.slotsByHolder.get(holder) ?? 0;
    if (this.slots + slots > (held < MODEST_SLOTS ? SLOTS_MAX : SHARED_SLOTS)) {
      throw new S3Error('SlowDown', `The gateway serves ${SHARED_SLOTS} requests at a time, and beyond that ${MODEST_SLOTS} per user.`);
    }
    this.add(holder, slots);
    return () => this.add(holder, -slots);
  }

  private add(holder: string, slots: number): void {
    const held = (this.slotsByHolder.get(holder) ?? 0) + slots;
    this.slots += slots;
    if (held > 0) this.slotsByHolder.set(holder, held);
    else this.slotsByHolder.delete(holder);
  }
}

/** A document is read whole, so a large one takes several. */
export function slotsOf(exchange: Exchange): number {
  if (STREAMED_OPERATIONS.includes(exchange.operation)) return 1;
  const bytes = declaredSize(exchange) ?? (exchange.header('transfer-encoding') === undefined ? 0 : XML_BYTES_MAX);
  return 1 + Math.floor(Math.min(bytes, XML_BYTES_MAX) / SLOT_BYTES);
}
