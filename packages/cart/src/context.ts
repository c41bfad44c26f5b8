import { DaosError } from '@daos/common';
import { assert, getLogger, memoryBudget, RateLimit, systemClock, systemRandom } from '@daos/gurt';
import { BufferPool } from '@daos/gurt/internal';

import { uriOf } from './connection/address.js';
import { BulkTable, type BulkHandle, type BulkPermission } from './bulk/bulk_handle.js';
import { bulkTransfer, serveBulk, type BulkTransfer, type BulkTransferOptions } from './bulk/bulk_transfer.js';
import { Call } from './call/call.js';
import { callLimitsOf } from './call/call_limits.js';
import { CallRouter } from './call/call_router.js';
import { Collectives, type CollectiveHost } from './collective/collectives.js';
import type { CollectiveOptions, CollectiveResult, CorpcOps } from './collective/corpc.js';
import { Flusher } from './connection/connection.js';
import { DeadlineTimer, TICK_MS } from './call/deadline_timer.js';
import type { FaultHook } from './fault.js';
import { FrameStamper } from './frame_stamper.js';
import { PrimaryGroup } from './group/primary_group.js';
import { answerUriLookup, UriLookup } from './group/uri_lookup.js';
import { HandlerTable, serve, serveOneWay, type ServedProtocol } from './call/handler_table.js';
import { BULK_BUDGET_BYTES, CONNECTIONS_MAX, ENGINE_BULK_BUDGET_BYTES, INBOUND_BYTES_MAX, TIMEOUT_MAX_MS } from './limits.js';
import { netMetrics, type NetMetrics } from './net_metrics.js';
import { SystemSecret } from './connection/proof.js';
import type { CartListenOptions, CartOptions } from './options.js';
import { PROTO_QUERY, URI_LOOKUP } from './protocol/internal_rpc.js';
import { answerProtoQuery } from './protocol/proto_query.js';
import { RequestMemory } from './call/request_memory.js';
import { ServerConnection } from './connection/server_connection.js';
import type { ServerSide } from './call/server_side.js';
import { openProvider } from './provider/choice.js';
import type { Channel, ChannelListener } from './provider/provider.js';
import { RegionQuota } from './sharing/region_quota.js';
import { TlsIdentity, tlsFilesOf } from './connection/tls_identity.js';
import {
  RpcFeature,
  type CallOptions,
  type CallResult,
  type Endpoint,
  type GroupMember,
  type OneWayHandler,
  type OneWayRpc,
  type RpcCaller,
  type RpcDef,
  type RpcHandler,
} from './types.js';
import { serveRelay } from './relay/relay_server.js';
import type { Relay } from './relay/rpc.js';

const log = getLogger('crt');
const COMPLAINT_INTERVAL_MS = 60_000;
const POOL_RETAINED_BYTES = 48 * 1024 * 1024;

/** A context that only calls. */
export function cartClient(options: CartOptions = {}): CartContext {
  return new CartContext(options, undefined);
}

/** A context that serves requests and calls. Throws DER_BUSY when the address is in use, DER_INVAL when it is none. */
export async function cartListen(options: CartListenOptions): Promise<CartContext> {
  const context = new CartContext(options, options);
  await context.listen(options.host, options.port, options.provider);
  return context;
}

/**
 * A network context: one event loop's endpoint. Sends RPCs to members of the primary group, and when it listens,
 * serves the RPCs that were registered with `handle`.
 */
export class CartContext implements RpcCaller {
  private readonly flusher = new Flusher();
  private readonly timer = new DeadlineTimer();
  private readonly memory: ServerSide['memory'];
  private readonly pool = new BufferPool(memoryBudget(POOL_RETAINED_BYTES));
  private readonly regions: RegionQuota;
  private readonly bulks: BulkTable;
  /** The ranks that can be called. */
  readonly group: PrimaryGroup;
  private readonly handlers = new HandlerTable();
  private readonly collectives: Collectives;
  private readonly router: CallRouter;
  private readonly incoming = new Set<ServerConnection>();
  private readonly identity: TlsIdentity | undefined;
  private readonly metrics: NetMetrics;
  private listener: ChannelListener | undefined;
  private closed = false;
  private readonly inFlightMax: number;
  private timeoutMs: number;
  private readonly tag: number;
  /** False for a client. */
  private readonly listens: boolean;
  private readonly serverSide: ServerSide;
  private readonly onInternalError: CartListenOptions['onInternalError'];
  private readonly onImpostor: CartListenOptions['onImpostor'];
  private readonly stamper: FrameStamper;
  private readonly regulateAll = (): void => this.incoming.forEach((connection) => connection.regulate());
  private readonly activeRpcs = (): number => this.router.onWire + this.serving;

  /** Use `cartClient` or `cartListen`. */
  constructor(
    private readonly options: CartOptions,
    listen: CartListenOptions | undefined,
  ) {
    const { inFlightMax, timeoutMs, rpcQuota, bulkQuota } = callLimitsOf(options, listen !== undefined, options.environment);
    this.inFlightMax = inFlightMax;
    this.timeoutMs = timeoutMs;
    this.tag = listen?.tag ?? 0;
    this.metrics = netMetrics(this.tag);
    this.regions = new RegionQuota(options.environment);
    this.bulks = new BulkTable(this.metrics);
    this.group = options.group ?? new PrimaryGroup();
    if (listen?.rank !== undefined) this.group.setSelf(listen.rank);
    this.listens = listen !== undefined;
    this.stamper = new FrameStamper(this.group, this.tag, this.listens, options);
    this.onInternalError = listen?.onInternalError;
    this.onImpostor = listen?.onImpostor;
    const tls = options.tls ?? tlsFilesOf(process.env);
    this.identity = tls && TlsIdentity.load(tls);
    this.router = this.makeRouter();
    this.router.faultHook = options.faultHook;
    this.router.quota.setMax(rpcQuota);
    this.router.bulkQuota.setMax(bulkQuota);
    this.collectives = new Collectives(this.makeCollectiveHost());
    if (listen) this.serveInternal();
    const memory = (pulledBytesMax: number): RequestMemory =>
      new RequestMemory(pulledBytesMax, memoryBudget(INBOUND_BYTES_MAX), () => setImmediate(this.regulateAll));
    this.memory = {
      clients: memory(listen?.bulkBudgetBytes ?? memoryBudget(BULK_BUDGET_BYTES)),
      engines: memory(listen?.engineBulkBudgetBytes ?? memoryBudget(ENGINE_BULK_BUDGET_BYTES)),
    };
    this.serverSide = this.makeServerSide(listen?.closedAtFirst ? 'closed' : 'open');
    this.metrics.activeOf.add(this.activeRpcs);
  }

  /** URI of tag 0 if this context's tag were 0: where it listens itself. Throws DER_UNINIT for a client. */
  get uri(): string {
    const address = this.listener?.address;
    if (!address) throw new DaosError('UNINIT', 'this context is not listening');
    return uriOf(address);
  }

  get port(): number {
    return this.listener?.address.port ?? 0;
  }

  get isClosed(): boolean {
    return this.closed;
  }

  /** See `FrameStamper.now`. */
  now(): bigint {
    return this.stamper.now();
  }

  /** Ranks and URIs of the primary group. */
  groupMembers(): readonly GroupMember[] {
    return this.group.list();
  }

  get groupVersion(): number {
    return this.group.version;
  }

  /** Bytes of pulled data that are held now. */
  get bulkBytes(): number {
    return this.memory.clients.pulled.usedBytes + this.memory.engines.pulled.usedBytes;
  }

  /** Requests whose data is pulled: those that have memory for it, and those that wait for some. */
  get bulkRequests(): { readonly active: number; readonly queued: number } {
    const {
      clients: { pulled: clients },
      engines: { pulled: engines },
    } = this.memory;
    return { active: clients.holderCount + engines.holderCount, queued: clients.waiterCount + engines.waiterCount };
  }

  /** Bytes of requests that are being served now, with the data that came inline. */
  get inboundBytes(): number {
    return this.memory.clients.inlineBytes + this.memory.engines.inlineBytes;
  }

  /** Requests that are being served now. */
  get serving(): number {
    let total = 0;
    for (const connection of this.incoming) total += connection.servingCount;
    return total;
  }

  /**
   * Replaces the members of the primary group. Calls to a rank that left or moved fail with DER_OOG or DER_HG.
   * Throws DER_INVAL for a URI that is none, changing nothing.
   */
  setGroup(members: readonly GroupMember[], version = this.group.version + 1): void {
    this.group.reset(members, version);
  }

  /** Tells the context its own rank; requests for another one are answered DER_BAD_TARGET from now on. */
  setRank(rank: number): void {
    this.group.setSelf(rank);
  }

  /**
   * See `CartOptions.secret`. `isProofOptional`: as long as some engines of the system do not have it, those that prove nothing are believed.
   * Called again without, connections on which nothing was proven end.
   */
  setSecret(secret: Uint8Array, { isProofOptional = false }: { readonly isProofOptional?: boolean } = {}): void {
    this.serverSide.secret = new SystemSecret(secret);
    this.serverSide.isProofOptional = isProofOptional;
    if (isProofOptional) return;
    for (const connection of [...this.incoming]) connection.demandProof();
    this.router.demandProofs();
  }

  /** Sets the deadline of calls that have none of their own; at most an hour. Throws DER_INVAL unless above 0. */
  setTimeout(timeoutMs: number): void {
    if (!(timeoutMs > 0)) throw new DaosError('INVAL', `invalid timeout: ${timeoutMs} ms`);
    this.timeoutMs = Math.min(timeoutMs, TIMEOUT_MAX_MS);
  }

  /** Calls under way at a time, to all ranks together; 0 is no bound. */
  get rpcQuota(): number {
    return this.router.quota.max;
  }

  /** Sets that bound; calls beyond it wait in order. Throws DER_INVAL for anything but a whole number from 0. */
  setRpcQuota(max: number): void {
    this.router.quota.setMax(max);
  }

  /** As `rpcQuota`, for calls whose data is pulled. */
  get bulkQuota(): number {
    return this.router.bulkQuota.max;
  }

  /** As `setRpcQuota`. */
  setBulkQuota(max: number): void {
    this.router.bulkQuota.setMax(max);
  }

  /** From now on, this hook strikes what the context sends; undefined ends it. */
  setFaultHook(hook: FaultHook | undefined): void {
    this.router.faultHook = hook;
    this.serverSide.faultHook = hook;
  }

  /** Registers the handler of an RPC. Throws DER_EXIST when its opcode is taken, DER_PROTO when it is one-way. */
  handle<Req, Rep>(rpc: RpcDef<Req, Rep>, handler: RpcHandler<Req, Rep>): void {
    this.handlers.add(serve(rpc, handler));
  }

  /** Registers the handler of a one-way RPC. Throws DER_EXIST when its opcode is taken. */
  handleOneWay<Req>(rpc: OneWayRpc<Req>, handler: OneWayHandler<Req>): void {
    this.handlers.add(serveOneWay(rpc, handler));
  }

  /**
   * Registers the handler of an RPC that is called by `call` and by `collective`. Throws DER_EXIST when its opcode is
   * taken, DER_PROTO when it is one-way, DER_INVAL when its index is 0x8000 or above.
   */
  handleCollective<Req, Rep>(rpc: RpcDef<Req, Rep>, handler: RpcHandler<Req, Rep>, ops: CorpcOps<Req, Rep> = {}): void {
    this.handle(rpc, handler);
    this.handlers.add(this.collectives.register(rpc, handler, ops));
  }

  /** Serves a relay for RPCs of this context, which is that of one of an engine's targets. All of them have to serve it. */
  handleRelay(relay: Relay, targetCount: number): void {
    serveRelay(this, this.handlers, relay, targetCount);
  }

  /**
   * Serves one version of a module's protocol beside others. Throws DER_EXIST when that version is served already,
   * DER_INVAL for RPCs that are not of it.
   */
  protoRegister(protocol: ServedProtocol): void {
    this.handlers.addProtocol(protocol);
  }

  call<Req, Rep>(to: Endpoint, rpc: RpcDef<Req, Rep>, input: Req, options?: CallOptions): Promise<CallResult<Rep>> {
    const promise = new Promise<CallResult<unknown>>(takeSettlers);
    const { resolve, reject } = settlers;
    try {
      const timeoutMs = Math.min(options?.timeoutMs ?? this.timeoutMs, TIMEOUT_MAX_MS);
      if (Number.isNaN(timeoutMs)) throw new DaosError('INVAL', `${rpc.name}: invalid timeout: NaN ms`);
      const deadlineMs = rpc.features & RpcFeature.NO_TIMEOUT ? Infinity : this.timer.now() + timeoutMs;
      const call = new Call(
        rpc as unknown as RpcDef<unknown, unknown>,
        input,
        to.rank,
        to.tag,
        deadlineMs,
        timeoutMs,
        options,
        resolve,
        reject,
        this.metrics,
      );
      options?.onStart?.(this.router.cancel.bind(this.router, call));
      if (!options?.signal || this.listenTo(options.signal, call)) this.router.submit(call);
    } catch (error) {
      reject(error);
    }
    return promise as Promise<CallResult<Rep>>;
  }

  /** False, and the call has failed, when the signal was aborted before. */
  private listenTo(signal: AbortSignal, call: Call): boolean {
    const abort = (): void => this.router.cancel(call, new DaosError('CANCELED', `${call.subject}: aborted`));
    if (signal.aborted) abort();
    else call.listenTo(signal, abort);
    return !signal.aborted;
  }

  /**
   * Calls all members of a group, or those that the options choose, over a tree, and combines their replies as the RPC
   * was registered with `handleCollective` on each of them.
   * Throws DER_NO_PERM in a client, DER_INVAL for an unknown group or a bad topology, DER_GRPVER when this engine has no
   * rank yet or a node has another version of the group, DER_OOG when a rank to be reached is not in the group; else
   * the last error that a node answered.
   */
  collective<Req, Rep>(rpc: RpcDef<Req, Rep>, input: Req, options?: CollectiveOptions): Promise<CollectiveResult<Rep>> {
    return this.collectives.start(rpc, input, options);
  }

  /**
   * Offers bytes of this engine, which stay where they are, to whoever gets the handle's `ref` (a `BULK_REF` in a message).
   * Throws DER_NO_PERM in a client, whose bytes go with its calls, and DER_UNINIT before the engine has a rank.
   */
  bulkCreate(blocks: readonly Uint8Array[], permission: BulkPermission): BulkHandle {
    const rank = this.group.selfRank;
    if (!this.listens || rank === undefined) {
      this.metrics.bulkFailed.increment();
      throw this.listens
        ? new DaosError('UNINIT', 'cannot create a bulk handle before this context has a rank')
        : new DaosError('NO_PERM', 'only servers can create bulk handles');
    }
    return this.bulks.create({ rank, tag: this.tag }, blocks, permission);
  }

  /** See the function of that name. */
  bulkTransfer(transfer: BulkTransfer, options: BulkTransferOptions = {}): Promise<void> {
    return bulkTransfer(this, transfer, options);
  }

  /**
   * For an engine that runs without its services: RPCs without a handler fail with DER_UNREACH and this reason, so that callers wait as
   * for a stopped engine. They would take DER_UNREG for the sign of a release that is too old.
   */
  declineUnregistered(reason: string): void {
    this.serverSide.declineReason = reason;
  }

  /** Lets requests in. */
  open(): void {
    this.serverSide.admission = 'open';
    this.regulateAll();
  }

  /**
   * Takes no new connections, answers new requests DER_UNREACH, and waits at most `timeoutMs` until none is being
   * served. False when some still are.
   */
  async drain(timeoutMs: number): Promise<boolean> {
    this.serverSide.admission = 'draining';
    void this.listener?.close();
    const deadline = this.timer.now() + timeoutMs;
    this.regulateAll();
    while (this.serving > 0 && this.timer.now() < deadline) {
      // not the timer of this context, which stops when it is closed meanwhile
      await new Promise<void>((resolve) => systemClock.setTimer(TICK_MS, resolve));
    }
    for (const connection of this.incoming) connection.flush();
    return this.serving === 0;
  }

  /** Closes every connection. Calls on the way fail with DER_CANCELED. */
  async close(): Promise<void> {
    if (this.closed) return;
    this.closed = true;
    this.metrics.activeOf.delete(this.activeRpcs);
    this.router.close();
    const stopped = this.listener?.close();
    for (const connection of [...this.incoming]) connection.close(undefined);
    this.listener?.abortHandshakes();
    this.timer.close();
    await stopped;
  }

  /** Called once by `cartListen`. */
  async listen(host: string, port: number, provider?: string): Promise<void> {
    assert(!this.listener, 'a context listens once');
    try {
      const acceptor = { accept: this.accept.bind(this), refuse: this.refuse.bind(this) };
      this.listener = await openProvider(provider, this.identity).listen({ host, port }, acceptor);
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  private accept(channel: Channel): void {
    if (this.closed || this.incoming.size >= CONNECTIONS_MAX) channel.close();
    else this.incoming.add(new ServerConnection(channel, this.serverSide));
  }

  private refuse(error: Error, peer = 'a disconnected peer'): void {
    this.serverSide.complaints.run(`${peer} certificate`, () =>
      log.warn(`refusing ${peer}, which has no valid certificate: ${error.message}`),
    );
  }

  /** What every server answers. */
  private serveInternal(): void {
    this.handle(URI_LOOKUP, ({ input }) => ({ output: { uri: answerUriLookup(this.group, input.group, input.rank, input.tag) } }));
    this.handle(PROTO_QUERY, ({ input }) => ({ output: { version: answerProtoQuery(this.handlers, input.module, input.versions) } }));
    serveBulk(this, this.bulks);
  }

  private makeRouter(): CallRouter {
    // eslint-disable-next-line @typescript-eslint/no-this-alias -- the getter below needs the context
    const context = this;
    const side = {
      get secret() {
        return context.serverSide.secret;
      },
      get isProofOptional() {
        return context.serverSide.isProofOptional;
      },
      flusher: this.flusher,
      hlc: this.options.hlc,
      identity: this.identity,
      metrics: this.metrics,
      onSilence: this.options.onSilence,
      regions: this.regions,
      timer: this.timer,
      stamper: this.stamper,
    };
    const lookup = this.listens ? undefined : new UriLookup(this.group, this, this.options.random ?? systemRandom, this.metrics);
    return new CallRouter(this.group, side, this.timer, this.inFlightMax, lookup);
  }

  private makeCollectiveHost(): CollectiveHost {
    // eslint-disable-next-line @typescript-eslint/no-this-alias -- the getter below needs the context
    const context = this;
    return {
      caller: this,
      group: this.group,
      timer: this.timer,
      tag: this.tag,
      isServing: this.listens,
      metrics: this.metrics,
      onInternalError: this.onInternalError,
      get timeoutMs() {
        return context.timeoutMs;
      },
      stampHlc: () => this.stamper.now(),
    };
  }

  private makeServerSide(admission: ServerSide['admission']): ServerSide {
    return {
      secret: this.options.secret && new SystemSecret(this.options.secret),
      isProofOptional: false,
      flusher: this.flusher,
      hlc: this.options.hlc,
      timer: this.timer,
      memory: this.memory,
      pool: this.pool,
      regions: this.regions,
      complaints: new RateLimit(COMPLAINT_INTERVAL_MS),
      handlers: this.handlers,
      metrics: this.metrics,
      tag: this.tag,
      group: this.group,
      admission,
      declineReason: undefined,
      faultHook: this.options.faultHook,
      onInternalError: this.onInternalError,
      onImpostor: this.onImpostor,
      stamper: this.stamper,
      closed: (connection) => this.incoming.delete(connection),
    };
  }
}

/** What settles the promise that was made last: a function for all promises costs less than one for each. */
const settlers = {
  resolve: (_: CallResult<unknown>): void => undefined,
  reject: (_: unknown): void => undefined,
};
function takeSettlers(resolve: typeof settlers.resolve, reject: typeof settlers.reject): void {
  settlers.resolve = resolve;
  settlers.reject = reject;
}
