import { createWriteStream, openSync, type WriteStream } from 'node:fs';
import { getSystemErrorName } from 'node:util';

import { errorMessage, getLogger, printableByteText, decodeByteText } from '@daos/gurt';

import { Opcode } from './opcodes.js';
import type { Request } from './request.js';

const log = getLogger('dfuse');

/** Lines are dropped, and counted, while so much is waiting for a slow disk. */
const BUFFERED_BYTES_MAX = 4 << 20;
/** Where the offset and the length are in a READ or WRITE request. */
const [OFFSET_AT, LENGTH_AT] = [48, 56];
const OPCODE_NAMES = new Map<number, string>(Object.entries(Opcode).map(([name, opcode]) => [opcode, name]));

/** One line per request of the kernel: time, caller, operation, arguments, result and latency. */
export class AccessLog {
  private readonly stream: WriteStream;
  private dropped = 0;

  /** Appends to the file. It has to be opened before the mount exists, which this process must never wait for. */
  constructor(path: string) {
    try {
      this.stream = createWriteStream(path, { fd: openSync(path, 'a', 0o600) });
    } catch (error) {
      throw new Error(`cannot open the access log ${path}: ${errorMessage(error)}`, { cause: error });
    }
    this.stream.on('error', (error) => log.error(`the access log ${path} cannot be written: ${error.message}`));
  }

  /** `errno`: 0 for success. */
  record(request: Request, errno: number): void {
    const { stream } = this;
    if (!stream.writable) return;
    if (stream.writableLength > BUFFERED_BYTES_MAX) {
      this.dropped++;
      return;
    }
    if (this.dropped > 0) stream.write(`# ${this.dropped} lines were dropped\n`);
    this.dropped = 0;
    const { opcode, uid, thread, node, bytes, names, receivedMs } = request;
    const isTransfer = opcode === Opcode.READ || opcode === Opcode.WRITE;
    const words = [
      new Date().toISOString(),
      `uid=${uid} pid=${thread} ${OPCODE_NAMES.get(opcode) ?? opcode} node=${node}`,
      ...(isTransfer ? [`offset=${bytes.readBigUInt64LE(OFFSET_AT)} length=${bytes.readUInt32LE(LENGTH_AT)}`] : []),
      ...(names ?? []).map((name) => JSON.stringify(printableByteText(decodeByteText(name)))),
      errno === 0 ? 'OK' : getSystemErrorName(-errno),
      `${(performance.now() - receivedMs).toFixed(3)}ms\n`,
    ];
    stream.write(words.join(' '));
  }

  close(): Promise<void> {
    return new Promise((resolve) => this.stream.end(resolve));
  }
}
