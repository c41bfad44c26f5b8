import type { CartContext, CtlChange, GroupMember, PrimaryGroup, RpcCaller, RpcDef, RpcHandler } from '@daos/cart';
import type { Epoch, Hlc } from '@daos/common';

import type { CollectiveOptions, TargetOutcome } from './xstream/collective.js';
import type { FaultChange } from './fault_config.js';
import type { IncastVariables } from './iv/incast_variables.js';
import type { RequestClass, XstreamScheduler } from './sched/xstream_scheduler.js';

/**
 * An engine module: a service's server half. The same module list is started in every xstream (the main thread,
 * which is the system xstream, and one worker thread per target). Without `startSystem` or `startTarget` it has nothing to do there.
 */
export interface EngineModule {
  /** DAOS's name, at most 32 characters: `vos`, `mgmt`, `pool`, `cont`, `obj`, `security`, ... */
  readonly name: string;
  /** DAOS's module id: mgmt 1, pool 2, cont 3, obj 4, rebuild 5, rsvc 6, rdb 7, sec 9, dtx 10. */
  readonly id: number;
  /** RPC protocol version: mgmt 4, pool 7, cont 9, obj 10, rsvc 5, rdb 5, sec 1. */
  readonly version: number;
  /** Registers handlers and builds the module's state in the system xstream. Called in list order. */
  startSystem?(xs: Xstream): ModuleInstance | Promise<ModuleInstance>;
  /** The same in the xstream of a target. */
  startTarget?(xs: TargetXstream): ModuleInstance | Promise<ModuleInstance>;
  /**
   * In place of the other two, in xstreams of both kinds: `xs.kind` tells which. On a target `xs` lacks what only `Xstream` has, and the
   * compiler does not know.
   */
  start?(xs: Xstream): ModuleInstance | Promise<ModuleInstance>;
  /** Long computations that `Xstream.offload` hands to helper threads, by names that begin with the module's. */
  readonly offload?: Readonly<Record<string, OffloadJob>>;
}

/** A function of its arguments alone: it runs in a thread where no module is started. */
export type OffloadJob = (args: never) => unknown;

export interface ModuleInstance {
  /** After the rank is known and networking runs (SET_UP). In list order; the first error stops the engine. */
  setup?(): void | Promise<void>;
  /**
   * Highest epoch in what this module stores, 0 for nothing. Asked after `setup` where the engine does not know how far its clock
   * had come.
   */
  storedEpoch?(): Epoch | Promise<Epoch>;
  /** In the system xstream, before a planned stop, while everything still runs. It takes a few seconds at most. */
  leave?(): Promise<void>;
  /** Before networking stops, in reverse order; errors are logged and do not stop the rest. */
  cleanup?(): void | Promise<void>;
  /** Last call, in reverse order. */
  fini?(): void | Promise<void>;
}

/** When a device is declared faulty without being told to (`bdev_auto_faulty` of the server's configuration). */
export interface AutoFaulty {
  readonly enable: boolean;
  /** One more than this is too many. */
  readonly ioErrorsMax: number;
  readonly checksumErrorsMax: number;
}

/** The devices of an engine's data tier. */
export interface DataTier {
  /** Directories, or block devices. */
  readonly storageClass: 'file' | 'kdev';
  readonly paths: readonly string[];
  /** The block devices of the host's other engines. After a reboot, one of them may be this engine's. */
  readonly otherPaths?: readonly string[];
  /** Has a link for each listed block device, also for those that are added while the engine runs. */
  readonly linkDirectory?: string;
  /** Files bypass the page cache, as block devices always do. */
  readonly isDirect?: boolean;
}

/** Facts about the engine, the same in every xstream. */
export interface EngineInfo {
  readonly systemName: string;
  /** DER_UNINIT before SET_RANK. */
  readonly rank: number;
  readonly targetCount: number;
  /** Threads that take work off the others. */
  readonly helperCount: number;
  /** Folder of the SCM tier: one sub-folder per pool. */
  readonly storageDir: string;
  /** The directory of the data (NVMe) tier, if that is all of it. Without it and `dataTier`, everything lives in `storageDir`. */
  readonly dataDir: string | undefined;
  readonly dataTier?: DataTier | undefined;
  /** Folder of Unix sockets shared with daos_server. */
  readonly socketDir: string;
  readonly instanceIndex: number;
  /** Undefined: as DAOS has it. */
  readonly autoFaulty: AutoFaulty | undefined;
}

/**
 * One execution stream: a thread with its own event loop, network context and module state. This is what the xstreams of both kinds
 * have; a target's has no more.
 */
export interface TargetXstream {
  readonly kind: 'system' | 'target';
  /** Target index; -1 in the system xstream. */
  readonly target: number;
  readonly engine: EngineInfo;
  readonly hlc: Hlc;
  /** Sending side of this xstream's network context, and its RPCs to many engines at once. */
  readonly cart: RpcCaller & Pick<CartContext, 'bulkCreate' | 'collective' | 'declineUnregistered' | 'handleCollective' | 'handleRelay'>;

  /** Decides when requests and background work of this xstream run. In the system xstream everything runs at once. */
  readonly sched: XstreamScheduler;

  /** Registers the handler of an RPC that this xstream's endpoint serves; without a class its requests run at once. */
  handle<Req, Rep>(
    rpc: RpcDef<Req, Rep>,
    handler: RpcHandler<Req, Rep>,
    requestClass?: RequestClass<Req, Rep>,
    isHeartbeat?: boolean,
  ): void;
  /**
   * Registers an operation that other xstreams of this engine may run here. Arguments and result are structured
   * clones (no functions, no class instances but Buffers, Maps, Errors).
   */
  operation<A, R>(name: string, run: (args: A) => R | Promise<R>): void;
  /**
   * Requests other than heartbeats that came in over the network since this xstream started, for those who wait for a quiet moment: see
   * `IdleWatch`.
   */
  readonly requestCount: number;
  /** Runs an operation on one target's xstream. DER_INVAL when there is no such target, DER_SHUTDOWN when it stops. */
  onTarget<A, R>(target: number, name: string, args: A): Promise<R>;
  /** Runs an operation on the system xstream. */
  onSystem<A, R>(name: string, args: A): Promise<R>;
  /**
   * Runs an operation on all targets (or the listed ones) at once. Waits for all; then throws the error of the first
   * failing target in target order, else returns the results in target order.
   */
  onTargets<A, R>(name: string, args: A, targets?: readonly number[]): Promise<R[]>;
  /**
   * Runs an operation on the targets of a bitmap at once, and returns what became of it on each target, in order. Waits
   * for all; then throws the error of the first failing target in target order. DER_CANCELED without any target,
   * DER_SHUTDOWN when the engine stops.
   */
  collective<A, R>(name: string, args: A, options?: CollectiveOptions<R>): Promise<TargetOutcome<R>[]>;

  /**
   * Runs a job of some module (`EngineModule.offload`) on a helper thread, so that this xstream goes on; here when the
   * engine has no helpers, or they are busy with much. Arguments and result are structured clones. A hop takes some 25 us
   * of this thread's time, and 50 us per MiB that is handed over. DER_UNREG for an unknown job, DER_SHUTDOWN when the engine
   * stops.
   */
  offload<A, R>(name: string, args: A): Promise<R>;

  /**
   * State that modules of one xstream share, set in `start`: e.g. the pool module provides 'pool.handles'. DER_INVAL
   * for a key that does not exist on xstreams of this kind, DER_NOSPACE for one too many.
   */
  provide<T>(key: TlsKey<T>, value: T): void;
  /** DER_UNINIT when nothing was provided in this xstream. */
  tls<T>(key: TlsKey<T>): T;
}

/** The system xstream: the engine's main thread, which leads the targets and talks to daos_server. */
export interface Xstream extends TargetXstream {
  /** Registers the handler of a dRPC module served on the engine's socket. */
  handleDrpc(module: number, handler: DrpcMethodHandler): void;
  /** Calls daos_server. `body` and the result are protobuf bytes. */
  callServer(module: number, method: number, body: Uint8Array): Promise<Uint8Array>;
  /** What a pool's leader tells all its engines. */
  readonly iv: IncastVariables;
  /** All ranks of the system, to make groups of some of them. Changed by `updateGroup` only. */
  readonly group: PrimaryGroup;
  /** Ranks and URIs of the primary group, as set by GROUP_UPDATE. */
  groupRanks(): readonly GroupMember[];
  /** Version of the primary group; 0 before the first GROUP_UPDATE. */
  groupVersion(): number;
  /** The engine's own URI (tag 0), e.g. `ofi+tcp://127.0.0.1:31416`. */
  selfUri(): string;

  /**
   * SET_RANK: tells every xstream the rank, and the secret by which the engines of the system know each other (without one they believe
   * each other; with `isProofOptional` also those that cannot prove it). A second call with the same rank takes another secret, with another
   * rank it throws DER_ALREADY.
   */
  setRank(rank: number, groupVersionMin: number, secret?: Uint8Array, isProofOptional?: boolean): Promise<void>;
  /**
   * GROUP_UPDATE: replaces the primary group in every xstream. Returns false, changing nothing,
   * when `version` is not newer than the present one.
   */
  updateGroup(version: number, members: readonly GroupMember[]): Promise<boolean>;
  /**
   * SET_UP: runs every module's `setup` in every xstream (targets first), then opens the network
   * to requests. Throws the first error; DER_UNINIT before SET_RANK.
   */
  setUp(): Promise<void>;
  /** SET_LOG_MASKS: applies to every xstream. Returns a complaint for each part not understood. */
  setLogMasks(masks: LogMasks): Promise<string[]>;
  /** Prepares the rest of the system for a planned stop, once: see `ModuleInstance.leave`. */
  leave(): Promise<void>;
  /** A modifying command of `cart_ctl`, from an administrator. */
  ctlChange: CtlChange;
  /**
   * Changes which places fail, in every thread of the engine. DER_INVAL for a bad number; DER_NOSYS
   * for attributes when the engine has no D_FI_CONFIG.
   */
  changeFaults(change: FaultChange): Promise<void>;
}

/** What is logged from now on, each as in the environment. An empty text leaves that part alone. */
export interface LogMasks {
  /** As D_LOG_MASK. */
  readonly masks: string;
  /** As DD_MASK. */
  readonly streams: string;
  /** As DD_SUBSYS. */
  readonly subsystems: string;
}

/** Typed name of shared per-xstream state. Make one with `tlsKey<T>('pool.handles')`. */
export interface TlsKey<T> {
  readonly name: string;
  /** Kinds of xstreams where it may exist: `TlsTag` bits. */
  readonly tags: number;
  /** Phantom: carries the type. */
  readonly _type?: T;
}

/** Serves one dRPC method; throws `DaosError` with DER_NOSYS for an unknown method. */
export type DrpcMethodHandler = (method: number, body: Uint8Array) => Promise<Uint8Array>;

/** How an engine is started. */
export interface EngineOptions {
  /** Modules in start order, named so that every xstream's thread can import them: see `ModuleSpecifier`. */
  readonly modules: readonly ModuleSpecifier[];
  readonly systemName?: string;
  readonly targetCount: number;
  /** Helper threads, at most two per target; default none. */
  readonly helperCount?: number;
  /** The CPUs to which all threads of the process are pinned, and those of each target. Default: no pinning. */
  readonly cpus?: readonly number[];
  readonly targetCpus?: readonly (readonly number[])[];
  /** The fabric provider that it listens with. Default: `ofi+tcp`. */
  readonly provider?: string;
  /** Address and port of tag 0; tag t listens on port + t. Port 0 picks a free range. Default 127.0.0.1:0. */
  readonly host?: string;
  readonly port?: number;
  readonly storageDir: string;
  /** Short for a `dataTier` of one directory. */
  readonly dataDir?: string;
  readonly dataTier?: DataTier;
  readonly socketDir: string;
  readonly instanceIndex?: number;
  readonly autoFaulty?: AutoFaulty;
  /**
   * For tests: the engine gets its rank and a group of itself (or the one given) without a daos_server, and is set up
   * when `startEngine` returns. `callServer` then goes to `server`, or fails with DER_NOSYS.
   */
  readonly standalone?: StandaloneOptions;
}

export interface StandaloneOptions {
  readonly rank: number;
  /** The whole group; default this engine alone. Change it later with `RunningEngine.xs.updateGroup`. */
  readonly members?: readonly GroupMember[];
  /** Default none: peers are believed that say that they are engines. */
  readonly secret?: Uint8Array;
  readonly server?: (module: number, method: number, body: Uint8Array) => Promise<Uint8Array>;
}

/** Where a thread finds a module: an ES module URL or path, and the name of the exported `EngineModule`. */
export interface ModuleSpecifier {
  /** E.g. `import.meta.resolve('@daos/pool/ds')` or a `file:` URL of a test's module. */
  readonly url: string;
  /** E.g. `poolModule`. */
  readonly exportName: string;
}

/** An engine in this process. Its system xstream is the calling thread. */
export interface RunningEngine {
  /** URI of tag 0. */
  readonly uri: string;
  readonly drpcSocket: string;
  /** The system xstream, for tests. */
  readonly xs: Xstream;
  /** Resolves when SET_UP is through and requests are served. */
  readonly ready: Promise<void>;
  /** Rejects when the engine fails by itself (a target's thread died); resolves after `stop`. */
  readonly ended: Promise<void>;
  /** Serves a dRPC as if it came over the socket, for tests. */
  callDrpc(module: number, method: number, body: Uint8Array): Promise<Uint8Array>;
  /** Orderly shutdown: cleanup, drain, fini, close. */
  stop(): Promise<void>;
}
