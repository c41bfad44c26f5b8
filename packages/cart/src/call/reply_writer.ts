import { DaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';

import type { FrameStamper } from '../frame_stamper.js';
import { FrameType } from '../wire/frame.js';
import { totalLength, type FrameWriter } from '../wire/frame_writer.js';
import { ERROR_BODY } from '../wire/hello.js';
import { DATA_BYTES_MAX, ERROR_TEXT_MAX } from '../limits.js';
import type { RpcDef, RpcReply } from '../types.js';

const log = getLogger('rpc');

/** Writes the replies of a connection as frames. */
export class ReplyWriter {
  constructor(
    private readonly writer: FrameWriter,
    private readonly stamper: FrameStamper,
  ) {}

  /** Throws DER_OVERFLOW for too much data and DER_INVAL for output that does not fit its declaration. */
  reply(rpcId: number, rpc: RpcDef<unknown, unknown>, reply: RpcReply<unknown>): void {
    const dataLength = totalLength(reply.data);
    if (dataLength > DATA_BYTES_MAX) {
      throw new DaosError('OVERFLOW', `${rpc.name}: a reply of ${dataLength} bytes exceeds the limit`);
    }
    rpc.reply.write(this.writer.begin(), reply.output);
    this.stampReply(rpcId, rpc.opcode, 0);
    this.writer.end(reply.data, dataLength);
  }

  /** Anything but a `DaosError` is logged and answered DER_MISC, without internals. `name` is that of the RPC. */
  error(rpcId: number, opcode: number, error: unknown, peer: string, name?: string): void {
    const known = error instanceof DaosError ? error : undefined;
    if (!known) log.error(`${name ?? 'request'} from ${peer} failed: ${(error as Error)?.stack ?? String(error)}`);
    const message = known?.detail ?? `internal error in ${name ?? 'the request'}, see the engine's log`;
    ERROR_BODY.write(this.writer.begin(), { message: message.slice(0, ERROR_TEXT_MAX) });
    this.stampReply(rpcId, opcode, known?.status ?? new DaosError('MISC').status);
    this.writer.end(undefined, 0);
  }

  private stampReply(rpcId: number, opcode: number, status: number): void {
    const { header } = this.writer;
    this.stamper.stamp(header);
    header.type = FrameType.REPLY;
    header.rpcId = rpcId;
    header.opcode = opcode;
    header.value = status;
    header.bulk = 0;
  }
}
