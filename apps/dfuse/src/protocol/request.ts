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

  constructor(
    readonly bytes: Buffer,
    /** Gives a buffer for the answer, of at least so many bytes. */
    private readonly takeBuffer: (length: number) => Buffer = (length) => Buffer.allocUnsafe(length),
  ) {
    if (bytes.length < HEADER_BYTES || bytes.readUInt32LE(0) !== bytes.length) throw new RangeError('truncated FUSE request');
    this.opcode = bytes.readUInt32LE(4);
    this.id = u64At(bytes, 8);
    this.node = u64At(bytes, 16);
    this.uid = bytes.readUInt32LE(24);
    this.gid = bytes.readUInt32LE(28);
    this.thread = bytes.readUInt32LE(32);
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
    const value = this.bytes.readUInt32LE(this.at);
    this.at += 4;
    return value;
  }

  u64(): bigint {
    const value = u64At(this.bytes, this.at);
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

/** Most are small, and need no arithmetic with large numbers. */
function u64At(bytes: Buffer, at: number): bigint {
  return bytes.readUInt32LE(at + 4) === 0 ? BigInt(bytes.readUInt32LE(at)) : bytes.readBigUInt64LE(at);
}
