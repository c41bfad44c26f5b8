import { DaosError, isDaosError, toldError } from '@daos/common';
import { getLogger } from '@daos/gurt';

import { checkRequest, checkTarget, deadlineOf, isOneWay } from '../call/admission.js';
import { BodyReader } from '../wire/body_reader.js';
import { Connection } from './connection.js';
import { checkDeadline } from '../wire/deadline.js';
import type { FaultHook } from '../fault.js';
import { FrameType, HelloFlag, NO_RANK, type FrameHeader } from '../wire/frame.js';
import { commonVersion, ERROR_BODY, HELLO, HELLO_REPLY, helloSelf, versionText } from '../wire/hello.js';
import { LANDING_MIN } from '../wire/frame_parser.js';
import { InboundRequest, type BulkPull } from '../call/inbound_request.js';
import { BULK_PIECE_BYTES, HELLO_TIMEOUT_MS, INLINE_BYTES_MAX, SERVING_MAX } from '../limits.js';
import { ReplyWriter } from '../call/reply_writer.js';
import type { RequestMemory } from '../call/request_memory.js';
import type { Answer, Registration, ServerSide } from '../call/server_side.js';
import type { Channel } from '../provider/provider.js';
import { ServerSharing } from '../sharing/server_sharing.js';
import { CallerIdentity } from './caller_identity.js';
import { RpcFeature } from '../types.js';

const log = getLogger('rpc');

/** A channel on which one peer sends requests. */
export class ServerConnection extends Connection {
  /** Who is there, for log lines. */
  peer: string;
  readonly pulls = new Map<number, BulkPull>();
  private greeted = false;
  private wireVersion = 0;
  private serving = 0;
  private paused = false;
  /** Where the peer's requests count; undefined before it has said who it is. */
  private memory: RequestMemory | undefined;
  /** Requests that came in one chunk with others whose replies the peer does not take. */
  private readonly backlog: [InboundRequest, Registration][] = [];
  private readonly reader = new BodyReader();
  /** Where data behind the body of a request is landing, or has landed just now. */
  private inlineBuffer: Buffer | undefined;
  /** Undefined before the handshake, and unless this side can share memory. */
  private sharing: ServerSharing | undefined;
  private readonly replies: ReplyWriter;
  private readonly stopHelloTimer: () => void;

  constructor(
    channel: Channel,
    readonly side: ServerSide,
  ) {
    super(channel, side);
    this.replies = new ReplyWriter(this.writer, side.stamper);
    this.caller = new CallerIdentity(channel.component, side);
    const { peer } = channel;
    this.peerKey = peer?.host ?? 'same host';
    this.peer = peer ? `${peer.host}:${peer.port}` : this.peerKey;
    this.stopHelloTimer = side.timer.after(HELLO_TIMEOUT_MS, () => {
      if (!this.greeted) this.onMalformed(new Error(`no handshake within ${HELLO_TIMEOUT_MS} ms`));
    });
    channel.start(this);
    this.regulate();
  }

  private readonly caller: CallerIdentity;
  /** What a peer cannot change by connecting again. */
  private readonly peerKey: string;

  get servingCount(): number {
    return this.serving;
  }

  /** Reads on or pauses, by how much work the peer and the context have. */
  regulate(): void {
    if (this.isClosed) return;
    while (this.backlog.length > 0 && !this.isCongested) this.runNext();
    const waiting = this.greeted && this.side.admission === 'closed';
    const stop = waiting || this.isCongested || this.serving >= SERVING_MAX || this.memory?.isFull === true;
    if (stop === this.paused) return;
    this.paused = stop;
    if (stop) this.channel.pause();
    else this.channel.resume();
  }

  /** That of engines, when the sender of a frame is one. */
  memoryOf({ srcRank }: FrameHeader): RequestMemory {
    const { clients, engines } = this.side.memory;
    return srcRank !== NO_RANK && this.caller.isRank(srcRank) ? engines : clients;
  }

  /** Ends the connection of a peer that says it is an engine and has not proven it: it may come back and do so. */
  demandProof(): void {
    if (this.greeted && this.caller.isUnproven) this.close(undefined);
  }

  askPiece(rpcId: number, offset: number, length: number): void {
    if (this.isClosed) return;
    const { header } = this.writer;
    this.writer.begin();
    this.side.stamper.stamp(header);
    header.type = FrameType.BULK_PULL;
    header.rpcId = rpcId;
    header.bulk = offset;
    header.value = length;
    this.writer.end(undefined, 0);
    this.touch();
  }

  landing = (header: FrameHeader): Uint8Array | undefined => {
    if (!this.greeted) throw new DaosError('PROTO', 'data before the handshake');
    if (header.type === FrameType.REQUEST) return (this.inlineBuffer = this.inlineLanding(header.dataLength));
    if (header.type !== FrameType.BULK_DATA || header.dataLength > BULK_PIECE_BYTES) {
      throw new DaosError('PROTO', 'unexpected data');
    }
    return this.pullOf(header).place(header.bulk, header.dataLength);
  };

  onLanded({ type, rpcId, value }: FrameHeader, bytes: number): void {
    if (type === FrameType.BULK_DATA && value === 0) this.pulls.get(rpcId)?.progress(bytes);
  }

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
    if (header.type === FrameType.REQUEST && this.greeted) this.onRequest(header, buf, dataStart);
    else if (header.type === FrameType.BULK_DATA && this.greeted) this.onPiece(header, buf, dataStart, landed);
    else if (header.type === FrameType.HELLO && !this.greeted) this.onHello(header, buf.subarray(dataStart, dataStart + header.dataLength));
    else if (header.type === FrameType.PROOF) this.onProof(header, buf.subarray(dataStart, dataStart + header.dataLength));
    else if (header.type === FrameType.SHARE && this.sharing) this.onShare(this.sharing, header, buf, dataStart);
    else throw new DaosError('PROTO', `unexpected frame of type ${header.type}`);
  };

  protected onMalformed(error: Error): void {
    const reason = error instanceof DaosError ? error.detail : error.message;
    this.side.complaints.run(this.peerKey, (suppressed) => {
      log.warn(`closing connection from ${this.peer}: ${reason}`, suppressed > 0 ? { suppressed } : undefined);
    });
    this.close(error);
  }

  protected onClosed(): void {
    this.stopHelloTimer();
    this.sharing?.close();
    for (const [request] of this.backlog.splice(0)) this.abandon(request);
    for (const pull of [...this.pulls.values()]) pull.disconnected();
    this.side.closed(this);
  }

  onDrain(): void {
    if (this.paused || this.backlog.length > 0) this.regulate();
  }

  protected get callsUnderWay(): number {
    return this.serving + 1;
  }

  protected get hasMoreToSay(): boolean {
    return this.serving > 0;
  }

  private onHello(greeting: FrameHeader, data: Uint8Array): void {
    const hello = HELLO.read(this.reader);
    const version = commonVersion(hello);
    const self = helloSelf();
    const { header } = this.writer;
    const message =
      version === undefined
        ? `wire version ${versionText(hello)} of the client is not supported, this server speaks ${versionText(self)}`
        : '';
    HELLO_REPLY.write(this.writer.begin(), {
      version: version ?? 0,
      versionMin: self.versionMin,
      versionMax: self.versionMax,
      message,
    });
    this.side.stamper.stamp(header);
    header.type = FrameType.HELLO_REPLY;
    header.value = version === undefined ? new DaosError('PROTO').status : 0;
    const nonce = this.caller.greeted({ rank: greeting.srcRank, tag: greeting.srcTag }, data);
    const exchange = this.side.regions.isEnabled ? this.channel.memoryExchange : undefined;
    header.flags = exchange ? HelloFlag.SHARES_MEMORY : 0;
    this.writer.end(nonce && [nonce], nonce?.length ?? 0);
    header.flags = 0;
    this.stopHelloTimer();
    if (version === undefined) {
      this.side.complaints.run(this.peerKey, () => log.warn(`refusing ${this.peer}: ${message}`));
      this.closeAfterFlush();
      return;
    }
    this.greeted = true;
    this.sharing = exchange && new ServerSharing(this, exchange, this.side.regions);
    // an engine that has not proven to be one yet must not wait until clients leave it memory
    if (!nonce) this.memory = this.memoryOf(greeting);
    this.wireVersion = version;
    header.version = version;
    this.regulate();
    this.peer = `${this.peer} (${hello.host} pid ${hello.pid})`;
    this.touch();
  }

  /** An engine shows that it belongs to the system, and this one does so, too. */
  private onProof(greeting: FrameHeader, proof: Uint8Array): void {
    const { header } = this.writer;
    let own: Uint8Array | undefined;
    let failure: DaosError | undefined;
    try {
      own = this.caller.prove(proof);
    } catch (error) {
      if (!isDaosError(error, 'NO_PERM')) throw error;
      failure = error;
    }
    ERROR_BODY.write(this.writer.begin(), { message: failure?.detail ?? '' });
    this.side.stamper.stamp(header);
    header.type = FrameType.PROOF;
    header.value = failure?.status ?? 0;
    this.writer.end(own && [own], own?.length ?? 0);
    if (failure) {
      this.reportImpostor(greeting.srcRank);
      this.closeAfterFlush();
      return;
    }
    this.memory = this.memoryOf(greeting);
    this.touch();
  }

  private onShare(sharing: ServerSharing, header: FrameHeader, buf: Buffer, dataStart: number): void {
    sharing.onStep(header.value, buf.subarray(dataStart, dataStart + header.dataLength));
    // A peer that does not read the replies is not read either.
    this.regulate();
  }

  private reportImpostor(rank: number): void {
    const { peer, side } = this;
    if (!side.secret) return;
    side.complaints.run(`${this.peerKey} rank`, () => {
      log.warn(`refusing ${peer}: it claims to be rank ${rank} but failed to authenticate`);
      side.onImpostor?.({ rank, peer });
    });
  }

  private onRequest(header: FrameHeader, buf: Buffer, dataStart: number): void {
    this.side.metrics.received.increment();
    let data = this.inlineBuffer;
    this.inlineBuffer = undefined;
    const registration = this.side.handlers.find(header.opcode);
    const now = this.receivedAt;
    const deadline = deadlineOf(header, this.wireVersion, now);
    let input: unknown;
    try {
      input = this.admit(header, registration, deadline, now);
    } catch (error) {
      if (data) this.side.pool.give(data);
      this.refuse(header, error);
      return;
    }
    if (!data && header.dataLength > 0) {
      data = this.side.pool.take(header.dataLength);
      buf.copy(data, 0, dataStart, dataStart + header.dataLength);
    }
    const request = new InboundRequest(header, input, data, deadline, this);
    this.serving++;
    this.memory = request.memory;
    this.memory.account(request.inlineBytes);
    if (this.memory.isFull || this.serving >= SERVING_MAX) this.regulate();
    // `admit` has refused what is not registered.
    if (this.isCongested) this.backlog.push([request, registration as Registration]);
    else this.run(request, registration as Registration);
  }

  private runNext(): void {
    const next = this.backlog.shift();
    if (!next) return;
    const [request, registration] = next;
    try {
      checkDeadline(request.deadline, this.wireNow(), registration.rpc.name);
    } catch (error) {
      this.finishNow(request, registration.rpc, undefined, error);
      return;
    }
    this.run(request, registration);
  }

  /** Checks that the request is for us and well formed, and returns its decoded body. */
  private admit(header: FrameHeader, registration: Registration | undefined, deadline: number | undefined, now: number): unknown {
    const { side } = this;
    if (side.admission === 'draining') throw new DaosError('UNREACH', `rank ${side.group.selfRankOnWire} is shutting down`);
    if (header.srcRank !== NO_RANK && !this.caller.isRank(header.srcRank)) {
      this.reportImpostor(header.srcRank);
      throw this.caller.refusalOf(header.srcRank);
    }
    side.stamper.merge(header.hlcHigh, header.hlcLow, header.opcode);
    checkTarget(header, side.group.selfRankOnWire, side.tag);
    if (!registration) throw this.unregistered(header.opcode);
    if (header.srcRank === NO_RANK && registration.rpc.callers === 'servers') {
      throw new DaosError('NO_PERM', `${registration.rpc.name} is restricted to servers, but was sent by ${this.peer}`);
    }
    checkRequest(header, this.wireVersion, registration.rpc, deadline, now);
    return registration.rpc.request.read(this.reader);
  }

  /** Answers a request that is not served; a one-way request is only complained about. */
  private refuse(header: FrameHeader, error: unknown): void {
    if (!isOneWay(header, this.wireVersion)) {
      this.sendError(header.rpcId, header.opcode, error);
      return;
    }
    this.side.complaints.run(`${this.peerKey} one-way`, () => {
      log.warn(`one-way request from ${this.peer} refused: ${(error as Error).message}`);
    });
  }

  private unregistered(opcode: number): DaosError {
    const { declineReason, group } = this.side;
    if (declineReason !== undefined) return new DaosError('UNREACH', `rank ${group.selfRankOnWire} does not serve: ${declineReason}`);
    const text = `0x${opcode.toString(16).padStart(8, '0')}`;
    this.side.complaints.run(`${this.peerKey} opcode`, (suppressed) => {
      log.warn(`${this.peer} sent unknown opcode ${text}`, suppressed > 0 ? { suppressed } : undefined);
    });
    return new DaosError('UNREG', `no RPC has opcode ${text}`);
  }

  private run(request: InboundRequest, { rpc, handler }: Registration): void {
    let result: Answer | Promise<Answer>;
    try {
      result = handler(request);
    } catch (error) {
      this.finish(request, rpc, undefined, error);
      return;
    }
    if (result !== undefined && 'then' in result) this.finishLater(request, rpc, result);
    else this.finish(request, rpc, result, undefined);
  }

  private finishLater(request: InboundRequest, rpc: Registration['rpc'], result: Promise<Answer>): void {
    result.then(
      (reply) => this.finish(request, rpc, reply, undefined),
      (error: unknown) => this.finish(request, rpc, undefined, error),
    );
  }

  /** Gives back what a request holds, but not memory that is sent now. */
  private abandon(request: InboundRequest, sent?: readonly Uint8Array[]): void {
    request.finish(sent);
    this.serving--;
    request.memory.account(-request.inlineBytes);
  }

  private finish(request: InboundRequest, rpc: Registration['rpc'], reply: Answer, failure: unknown): void {
    const error = toldError(failure);
    const { faultHook, onInternalError } = this.side;
    if (error !== undefined && !(error instanceof DaosError)) onInternalError?.(error);
    if (faultHook) this.finishWithFault(faultHook, request, rpc, reply, error);
    else this.finishNow(request, rpc, reply, error);
  }

  private finishWithFault(hook: FaultHook, request: InboundRequest, rpc: Registration['rpc'], reply: Answer, error: unknown): void {
    const fault = hook.faultAt({ stage: 'reply', opcode: rpc.opcode, rank: request.srcRank, tag: this.side.tag });
    switch (fault?.action) {
      case 'drop':
        this.abandon(request);
        reply?.onSent?.();
        break;
      case 'delay':
        this.side.timer.after(fault.delayMs, () => this.finishNow(request, rpc, reply, error));
        break;
      case 'fail':
        this.finishNow(request, rpc, undefined, fault.error);
        reply?.onSent?.();
        break;
      case undefined:
        this.finishNow(request, rpc, reply, error);
    }
  }

  private finishNow(request: InboundRequest, rpc: Registration['rpc'], reply: Answer, error: unknown): void {
    this.abandon(request, reply?.data);
    if (!this.isClosed) this.answer(request.rpcId, rpc, reply, error);
    else if ((rpc.features & RpcFeature.NO_REPLY) === 0) this.side.metrics.replyFailed.increment();
    if (reply?.onSent) this.afterRead(reply.onSent);
    if (this.paused !== this.isCongested) this.regulate();
  }

  private answer(rpcId: number, rpc: Registration['rpc'], reply: Answer, error: unknown): void {
    if (rpc.features & RpcFeature.NO_REPLY) {
      this.endOneWay(rpc, reply, error);
      return;
    }
    try {
      if (!reply) throw error ?? new DaosError('NOREPLY', `${rpc.name}: its handler did not reply`);
      this.replies.reply(rpcId, rpc, reply);
      this.side.metrics.replied.increment();
      this.touch();
    } catch (failure) {
      this.sendError(rpcId, rpc.opcode, failure, rpc.name);
    }
  }

  /** Nobody waits for what became of a one-way request; the log tells. */
  private endOneWay(rpc: Registration['rpc'], reply: Answer, error: unknown): void {
    const failure = reply === undefined ? error : new DaosError('PROTO', 'its handler replied, but it is one-way');
    if (failure === undefined) return;
    const text = failure instanceof DaosError ? failure.message : ((failure as Error)?.stack ?? String(failure));
    log.error(`${rpc.name} from ${this.peer} failed: ${text}`);
  }

  private sendError(rpcId: number, opcode: number, error: unknown, name?: string): void {
    this.replies.error(rpcId, opcode, error, this.peer, name);
    this.side.metrics.replied.increment();
    this.touch();
  }

  /** Memory for data behind a request. What is announced is little: a peer gets no memory for words. */
  private inlineLanding(length: number): Buffer {
    if (length <= INLINE_BYTES_MAX) return this.side.pool.take(length);
    throw new DaosError('PROTO', `inline data of ${length} bytes exceeds the limit of ${INLINE_BYTES_MAX}`);
  }

  private onPiece(header: FrameHeader, buf: Buffer, dataStart: number, landed: Uint8Array | undefined): void {
    const pull = this.pullOf(header);
    if (header.value === 0) {
      const place = pull.place(header.bulk, header.dataLength);
      if (place && header.dataLength <= LANDING_MIN) buf.copy(place, 0, dataStart, dataStart + header.dataLength);
      else if (place && landed && landed.buffer !== place.buffer) place.set(landed);
    }
    pull.pieceDone(header.value, header.value === 0 ? header.dataLength : 0);
  }

  private pullOf(header: FrameHeader): BulkPull {
    const pull = this.pulls.get(header.rpcId);
    if (!pull) throw new DaosError('PROTO', 'unsolicited data');
    return pull;
  }
}
