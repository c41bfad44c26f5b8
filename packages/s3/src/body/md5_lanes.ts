// The MD5 of concurrent streams. Their data is queued, so that several can be hashed together.
import { MD5_LANES_MAX, md5Update } from '@daos/native';

const BLOCK_BYTES = 64;
const LENGTH_BYTES = 8;

interface Piece {
  /** Whole blocks. */
  data: Uint8Array;
  /** Of the buffer that the data came in. */
  readonly serial: number;
}

/** One stream of `Md5Lanes`. */
export class Md5Stream {
  readonly state = Int32Array.of(0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476);
  readonly queue: Piece[] = [];
  private bytes = 0;
  /** A copy of the incomplete last block. */
  private tail = new Uint8Array(BLOCK_BYTES);

  /** `data` must not change until `Md5Lanes` has passed `serial`, which never decreases. */
  push(data: Uint8Array, serial: number): void {
    const filled = this.bytes % BLOCK_BYTES;
    const head = filled === 0 ? 0 : Math.min(data.length, BLOCK_BYTES - filled);
    this.bytes += data.length;
    this.tail.set(data.subarray(0, head), filled);
    if (filled + head === BLOCK_BYTES) {
      this.queue.push({ data: this.tail, serial });
      this.tail = new Uint8Array(BLOCK_BYTES);
    }
    const end = data.length - ((data.length - head) % BLOCK_BYTES);
    if (end > head) this.queue.push({ data: data.subarray(head, end), serial });
    this.tail.set(data.subarray(end));
  }

  /** RFC 1321, sections 3.1 and 3.2. */
  pad(serial: number): void {
    const padding = Buffer.alloc(BLOCK_BYTES - ((this.bytes + LENGTH_BYTES) % BLOCK_BYTES) + LENGTH_BYTES);
    padding[0] = 0x80;
    padding.writeBigUInt64LE(BigInt(this.bytes) * 8n, padding.length - LENGTH_BYTES);
    this.push(padding, serial);
  }
}

export class Md5Lanes {
  private readonly streams = new Set<Md5Stream>();

  constructor(private readonly update = md5Update) {}

  begin(): Md5Stream {
    const stream = new Md5Stream();
    this.streams.add(stream);
    return stream;
  }

  /** Hashes the rest of the stream now. */
  end(stream: Md5Stream, serial: number): Buffer {
    stream.pad(serial);
    while (stream.queue.length > 0) this.step([stream, ...this.ready().filter((other) => other !== stream)]);
    this.streams.delete(stream);
    const digest = Buffer.alloc(stream.state.byteLength);
    stream.state.forEach((word, i) => digest.writeInt32LE(word, 4 * i));
    return digest;
  }

  /**
   * Hashes all data up to `dueSerial`, and later data as long as waiting could not fill more lanes.
   * Returns the lowest serial that is still in use, or Infinity.
   */
  advance(dueSerial: number): number {
    const lanes = Math.min(MD5_LANES_MAX, this.streams.size);
    for (;;) {
      const ready = this.ready();
      const oldest = serialOf(ready[0]);
      if (ready.length === 0 || (ready.length < lanes && oldest > dueSerial)) return oldest;
      this.step(ready);
    }
  }

  /** The streams with queued data, the oldest data first. */
  private ready(): Md5Stream[] {
    return [...this.streams].filter(({ queue }) => queue.length > 0).sort((a, b) => serialOf(a) - serialOf(b));
  }

  /** Hashes the first streams until one of them reaches the end of a piece. */
  private step(ready: readonly Md5Stream[]): void {
    const streams = ready.slice(0, MD5_LANES_MAX);
    const pieces = streams.flatMap(({ queue }) => queue[0] ?? []);
    const length = Math.min(...pieces.map(({ data }) => data.length));
    this.update(
      streams.map(({ state }) => state),
      pieces.map(({ data }) => data),
      length,
    );
    for (const piece of pieces) piece.data = piece.data.subarray(length);
    for (const { queue } of streams) if (queue[0]?.data.length === 0) queue.shift();
  }
}

function serialOf(stream: Md5Stream | undefined): number {
  return stream?.queue[0]?.serial ?? Infinity;
}
