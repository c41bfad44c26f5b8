/** Length, opcode, id, node, user, group, process. */
const HEADER_BYTES = 40;

/** A request of the kernel, with a place in it from which the fields are read in order. */
export class Request {
  readonly opcode: number;
  readonly id: bigint;
  readonly node: bigint;
  /** Who calls. */
  readonly uid: number;
  readonly gid: number;
  readonly thread: number;
  /** For the access log: when it came, and the names that have been read from it. */
  receivedMs = 0;
  names: Buffer[] | undefined;
  /** Takes back what the answer gives the kernel, a reference or an open file, when nobody waits for the answer any more. */
  undo: (() => void) | undefined;
  /** The caller has received a signal. A handler that has changed nothing may fail with EINTR. */
  isInterrupted = false;
  /** Nobody waits for the answer any more. */
  isAbandoned = false;
  /** What the answer is made of, to be used again once that is sent. */
  answerBuffer: Buffer | undefined;
  /** By which `Running` knows it. */
  number = 0;
  private at = HEADER_BYTES;
  /** Its accessors are intrinsics, whereas those of `Buffer` are functions that check their arguments. */
  private readonly view: DataView;

  constructor(
    readonly bytes: Buffer,
    /** Gives a buffer for the answer, of at least so many bytes. */
    private readonly takeBuffer: (length: number) => Buffer = (length) => Buffer.allocUnsafe(length),
  ) {
    const view = (this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
    if (bytes.length < HEADER_BYTES || view.getUint32(0, true) !== bytes.length) throw new RangeError('truncated FUSE request');
    this.opcode = view.getUint32(4, true);
    this.id = view.getBigUint64(8, true);
    this.node = view.getBigUint64(16, true);
    this.uid = view.getUint32(24, true);
    this.gid = view.getUint32(28, true);
    this.thread = view.getUint32(32, true);
  }

  /** Room for an answer of so many bytes. What is in it is arbitrary. */
  room(length: number): Buffer {
    this.answerBuffer = this.takeBuffer(length);
    return this.answerBuffer.subarray(0, length);
  }

  /** Bytes that are left. */
  get left(): number {
    return this.bytes.length - this.at;
  }

  u32(): number {
    const value = this.view.getUint32(this.at, true);
    this.at += 4;
    return value;
  }

  u64(): bigint {
    const value = this.view.getBigUint64(this.at, true);
    this.at += 8;
    return value;
  }

  skip(bytes: number): void {
    this.at += bytes;
  }

  /** Bytes up to the next zero. */
  name(): Buffer {
    const end = this.bytes.indexOf(0, this.at);
    if (end < 0) throw new RangeError('unterminated name in a FUSE request');
    const name = this.bytes.subarray(this.at, end);
    this.at = end + 1;
    this.names?.push(name);
    return name;
  }

  data(length: number): Buffer {
    if (length > this.left) throw new RangeError('truncated data in a FUSE request');
    const data = this.bytes.subarray(this.at, this.at + length);
    this.at += length;
    return data;
  }
}
