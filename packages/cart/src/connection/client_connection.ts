import { DaosError } from '@daos/common';

import { BodyReader } from '../wire/body_reader.js';
import type { Call } from '../call/call.js';
import { CallTable } from '../call/call_table.js';
import type { DeadlineTimer } from '../call/deadline_timer.js';
import { Connection, type ConnectionSide } from './connection.js';
import { DEADLINE_GRACE_MS, wireTime } from '../wire/deadline.js';
import { FrameFlag, FrameType, HEADER_BYTES, HelloFlag, NO_RANK, type FrameHeader } from '../wire/frame.js';
import { sliceBlocks } from '../wire/frame_writer.js';
import { ERROR_BODY, HELLO, HELLO_REPLY, helloSelf, versionText } from '../wire/hello.js';
import { INLINE_BYTES_MAX, LEAVE_TIMEOUT_MS, TIMEOUT_MAX_MS } from '../limits.js';
import { PeerClock } from './peer_clock.js';
import type { SystemSecret } from './proof.js';
import { ServerProof } from './server_proof.js';
import type { Channel } from '../provider/provider.js';
import { ClientSharing } from '../sharing/client_sharing.js';
import type { TlsIdentity } from './tls_identity.js';
import { RpcFeature, type Endpoint } from '../types.js';

const NOTHING = Buffer.alloc(0);
/** Small results are copied out of the receive buffer when keeping them would keep four times their size alive. */
const KEEP_RATIO = 4;

/** What a connection needs to know of its context. */
export interface ClientSide extends ConnectionSide {
  readonly timer: DeadlineTimer;
  /** Undefined: connections are not protected. */
  readonly identity: TlsIdentity | undefined;
  /** See `CartOptions`. */
  readonly secret: SystemSecret | undefined;
  readonly isProofOptional: boolean;
  readonly onSilence?: (() => void) | undefined;
}

/** A channel towards one endpoint, with the calls that are on it. */
export class ClientConnection extends Connection {
  readonly calls = new CallTable();
  /** The next reply tells how the peer's clock stands; asking each would cost too much. */
  isClockDue = false;
  /** A caller that gets a reply mostly calls again. */
  protected readonly hasMoreToSay = true;
  private readonly clock = new PeerClock();
  private greeted = false;
  /** Calls may have been sent. */
  private isReady = false;
  private wireVersion = 0;
  private readonly reader = new BodyReader();
  /** Undefined for a client, and for an engine of a system without a secret. */
  private readonly proof: ServerProof | undefined;
  /** Undefined unless both sides can share memory. */
  private sharing: ClientSharing | undefined;
  /** The peer has proven to be the engine that is meant. */
  isProven = false;

  /**
   * `onAnswer` is called when the peer answers, `onReady` when it takes calls: an engine that is still starting does not say yet
   * that it belongs to the system. `onEnd` when the connection is lost, with what is unsettled.
   */
  constructor(
    channel: Channel,
    private readonly side: ClientSide,
    to: Endpoint,
    private readonly onAnswer: () => void,
    private readonly onReady: () => void,
    private readonly onEnd: (error: DaosError) => void,
    private readonly onRoom: () => void,
  ) {
    super(channel, side);
    channel.start(this);
    const { header } = this.writer;
    HELLO.write(this.writer.begin(), helloSelf());
    side.stamper.stamp(header);
    header.type = FrameType.HELLO;
    if (side.secret && header.srcRank !== NO_RANK) {
      this.proof = new ServerProof(side.secret, { rank: header.srcRank, tag: header.srcTag }, to, side.isProofOptional);
    }
    this.writer.end(this.proof && [this.proof.nonce], this.proof?.nonce.length ?? 0);
    this.touch();
  }

  protected get callsUnderWay(): number {
    return this.calls.size;
  }

  /** Writes a call's request. Throws DER_INVAL, nothing sent, when the input does not fit its declaration. */
  send(call: Call): void {
    const { writer } = this;
    const header = writer.header;
    call.rpc.request.write(writer.begin(), call.input);
    this.side.stamper.stamp(header);
    header.type = FrameType.REQUEST;
    header.opcode = call.rpc.opcode;
    header.rpcId = this.calls.add(call);
    header.dstRank = call.rank;
    header.dstTag = call.tag;
    this.writeDeadline(header, call);
    if (call.dataLength > INLINE_BYTES_MAX) {
      header.bulk = call.dataLength;
      writer.end(undefined, 0);
    } else {
      header.bulk = 0;
      writer.end(call.features & RpcFeature.NO_REPLY ? ownCopy(call.data) : call.data, call.dataLength);
    }
    this.touch();
    this.side.metrics.sent.increment();
    if (call.features & RpcFeature.NO_REPLY) this.finishOneWay(call);
  }

  /** Flags and deadline of a request, as the version of the wire wants them. */
  private writeDeadline(header: FrameHeader, call: Call): void {
    const { features, deadlineMs } = call;
    if (this.wireVersion === 1) {
      header.flags = 0;
      header.value = Math.max(1, Math.ceil(Math.min(deadlineMs - performance.now(), TIMEOUT_MAX_MS)));
      return;
    }
    const hasDeadline = (features & RpcFeature.NO_TIMEOUT) === 0;
    header.flags = (features & RpcFeature.NO_REPLY ? FrameFlag.NO_REPLY : 0) | (hasDeadline ? 0 : FrameFlag.NO_TIMEOUT);
    header.value = hasDeadline ? wireTime(this.clock.wallMs(deadlineMs) + DEADLINE_GRACE_MS) : 0;
  }

  /** The request is written, no reply is due; should one come, it is thrown away. */
  private finishOneWay(call: Call): void {
    this.calls.remove(call);
    call.succeed(undefined, NOTHING);
  }

  /** Fails a call before its reply came; the reply will be thrown away. */
  cancel(call: Call, error: DaosError): void {
    this.calls.remove(call);
    const isLanding = call.target !== undefined && !this.abandonLanding(call.target);
    if (isLanding || (this.isSending && call.dataLength > 0)) this.settleLater(call, () => call.fail(error), error);
    else call.fail(error);
  }

  /**
   * The caller may reuse its memory once the call is settled, so transfers have to end before: the peer would store what is there then, or
   * overwrite it. A peer that does not complete them loses the connection.
   */
  private settleLater(call: Call, settle: () => void, cause?: Error): void {
    call.isLeaving = true;
    const stop = this.side.timer.after(LEAVE_TIMEOUT_MS, () => this.close(cause));
    const done = (): void => {
      stop();
      settle();
    };
    this.afterSent(() => this.channel.afterLanding(done));
  }

  landing = (header: FrameHeader): Uint8Array | undefined => {
    if (header.type !== FrameType.REPLY) throw new DaosError('PROTO', 'unexpected data');
    const call = this.calls.find(header.rpcId);
    if (!call) return undefined;
    const place = typeof call.sink === 'function' ? call.sink(header.dataLength) : call.sink;
    call.target = place?.length === header.dataLength ? place : Buffer.allocUnsafeSlow(header.dataLength);
    return call.target;
  };

  onFrame = (
    header: FrameHeader,
    buf: Buffer,
    view: DataView,
    bodyStart: number,
    landed: Uint8Array | undefined,
    isShared: boolean,
  ): void => {
    const dataStart = bodyStart + header.bodyLength;
    this.reader.reset(buf, view, bodyStart, dataStart, isShared);
    if (header.type === FrameType.REPLY && this.greeted) this.onReply(header, buf, dataStart, landed, isShared);
    else if (header.type === FrameType.BULK_PULL && this.greeted) this.onPull(header);
    else if (header.type === FrameType.HELLO_REPLY && !this.greeted)
      this.onHelloReply(header, buf.subarray(dataStart, dataStart + header.dataLength));
    else if (header.type === FrameType.PROOF && this.greeted) this.onProof(header, buf.subarray(dataStart, dataStart + header.dataLength));
    else if (header.type === FrameType.SHARE && this.sharing) this.sharing.onStep(header.value);
    else throw new DaosError('PROTO', `unexpected frame of type ${header.type}`);
  };

  protected onMalformed(error: Error): void {
    this.close(error);
  }

  protected onClosed(cause: Error | undefined): void {
    this.sharing?.close();
    const why = cause instanceof DaosError ? cause.detail : cause ? cause.message : 'closed by the peer';
    const reason =
      this.greeted || cause instanceof DaosError ? why : `${why}; check that certificates are enabled on both sides or on neither`;
    const error =
      cause instanceof DaosError && !this.isReady
        ? cause
        : new DaosError(this.isReady ? 'HG' : 'UNREACH', `connection lost: ${reason}`, { cause });
    this.onEnd(error);
  }

  onDrain(): void {
    this.onRoom();
  }

  private onReply(header: FrameHeader, buf: Buffer, dataStart: number, landed: Uint8Array | undefined, isShared: boolean): void {
    this.side.metrics.responses.increment();
    if (landed) this.sharing?.onData(landed.length);
    const call = this.calls.find(header.rpcId);
    if (!call) return;
    this.calls.remove(call);
    try {
      if (this.isClockDue) this.observeClock(header);
      this.side.stamper.merge(header.hlcHigh, header.hlcLow, call.rpc.opcode);
      if (header.value !== 0) {
        this.failReplied(call, DaosError.fromStatus(header.value, ERROR_BODY.read(this.reader).message));
      } else {
        const output = call.rpc.reply.read(this.reader);
        const data =
          landed ?? (header.dataLength === 0 ? NOTHING : shortData(call, buf, dataStart, dataStart + header.dataLength, isShared));
        if (call.exposedPieces > 0) this.settleLater(call, call.succeed.bind(call, output, data));
        else call.succeed(output, data);
      }
    } catch (error) {
      this.failReplied(call, error);
    }
    this.onRoom();
  }

  private failReplied(call: Call, error: unknown): void {
    if (call.exposedPieces > 0) this.settleLater(call, () => call.fail(error));
    else call.fail(error);
  }

  /** The server asks for a piece of a request's data. */
  private onPull(header: FrameHeader): void {
    const { rpcId, bulk: offset, value: length } = header;
    const call = this.calls.find(rpcId);
    const valid = call !== undefined && length > 0 && offset + length <= call.dataLength;
    const { writer } = this;
    const out = writer.header;
    writer.begin();
    this.side.stamper.stamp(out);
    out.type = FrameType.BULK_DATA;
    out.flags = 0;
    out.rpcId = rpcId;
    out.bulk = offset;
    out.value = valid ? 0 : new DaosError('CANCELED').status;
    writer.end(valid ? sliceBlocks(call.data, offset, length) : undefined, valid ? length : 0);
    this.touch();
    if (!valid) return;
    this.sharing?.onData(length);
    if (!this.channel.exposesMemory) return;
    call.exposedPieces++;
    this.afterSent(() => call.exposedPieces--);
  }

  private onHelloReply(header: FrameHeader, nonce: Uint8Array): void {
    const reply = HELLO_REPLY.read(this.reader);
    if (header.value !== 0) {
      this.close(
        DaosError.fromStatus(
          header.value,
          `${reply.message} (peer speaks wire version ${versionText(reply)}, this side ${versionText(helloSelf())})`,
        ),
      );
      return;
    }
    this.greeted = true;
    this.wireVersion = reply.version;
    this.writer.header.version = reply.version;
    this.observeClock(header);
    const { regions } = this.side;
    const exchange = header.flags & HelloFlag.SHARES_MEMORY && regions.isEnabled ? this.channel.memoryExchange : undefined;
    this.sharing = exchange && new ClientSharing(this, exchange, regions);
    this.onAnswer();
    const proof = this.proof?.answer(nonce, header.srcRank);
    if (proof) this.sendProof(proof);
    else this.becomeReady();
  }

  private becomeReady(): void {
    this.isReady = true;
    this.onReady();
  }

  private sendProof(proof: Uint8Array): void {
    const { header } = this.writer;
    ERROR_BODY.write(this.writer.begin(), { message: '' });
    this.side.stamper.stamp(header);
    header.type = FrameType.PROOF;
    header.value = 0;
    this.writer.end([proof], proof.length);
    this.touch();
  }

  private onProof(header: FrameHeader, proof: Uint8Array): void {
    if (!this.proof) throw new DaosError('PROTO', 'unsolicited authentication proof');
    if (header.value !== 0) throw DaosError.fromStatus(header.value, ERROR_BODY.read(this.reader).message);
    this.isProven = this.proof.check(proof);
    this.becomeReady();
  }

  private observeClock(header: FrameHeader): void {
    this.isClockDue = false;
    this.clock.observe(header.hlc, performance.now());
  }
}

/** The call is over, and the caller may use its memory again, before the bytes have left. */
function ownCopy(blocks: readonly Uint8Array[]): readonly Uint8Array[] {
  return blocks.length > 0 ? [Buffer.concat(blocks)] : blocks;
}

/** The bytes [start, end) of `buf` where the caller wants them, or in memory that it may keep. */
function shortData(call: Call, buf: Buffer, start: number, end: number, isShared: boolean): Uint8Array {
  const { sink } = call;
  const length = end - start;
  const isWanted = typeof sink === 'object' && sink.length === length;
  if (!isWanted && !isShared && length * KEEP_RATIO >= buf.length - HEADER_BYTES) return buf.subarray(start, end);
  const data = isWanted ? sink : Buffer.allocUnsafe(length);
  buf.copy(data, 0, start, end);
  return data;
}
