import type { CartContext, RpcDef, RpcHandler } from '@daos/cart';
import { DaosError, type Hlc } from '@daos/common';
import { assert } from '@daos/gurt';

import type { ThreadClock } from '../clock/thread_clock.js';
import type { ClientLoad } from './client_load.js';
import { runCollective, type CollectiveOptions, type TargetOutcome } from './collective.js';
import type { EngineFacts } from '../engine_facts.js';
import { ModuleList } from './module_list.js';
import type { Offload } from './offload.js';
import { ReqType } from '../sched/request_type.js';
import { XstreamScheduler, type RequestClass } from '../sched/xstream_scheduler.js';
import { TLS_KEYS_MAX, XSTREAM_TAGS } from './tls_key.js';
import type { TargetXstream, TlsKey } from '../types.js';

export const SYSTEM = -1;
/** Xstream 1: no module runs there. */
export const SWIM = -2;
/** Number by which the helper thread `index` is called; given that number, its index. */
export const helperXstream = (index: number): number => SWIM - 1 - index;

/** Thread ids in log lines and names of metrics: 0 to 2 are the system's, helpers follow the targets. */
export const FIRST_TARGET_THREAD = 3;

type Operation = (args: unknown) => unknown;

/** What the xstreams of both kinds have in common. */
export abstract class XstreamBase implements TargetXstream {
  abstract readonly kind: 'system' | 'target';
  readonly modules = new ModuleList();
  readonly sched: XstreamScheduler;
  readonly hlc: Hlc;
  requestCount = 0;
  /** The modules have ended or are ending: no operation begins any more. */
  isStopping = false;
  private readonly operations = new Map<string, Operation>();
  private readonly shared = new Map<string, unknown>();

  constructor(
    readonly target: number,
    readonly engine: EngineFacts,
    readonly clock: ThreadClock,
    readonly cart: CartContext,
    /** Work for helper threads. */
    private readonly offloader: Offload,
    private readonly load?: ClientLoad,
  ) {
    this.hlc = clock.hlc;
    this.sched = new XstreamScheduler({ target, load });
  }

  handle<Req, Rep>(rpc: RpcDef<Req, Rep>, handler: RpcHandler<Req, Rep>, requestClass?: RequestClass<Req, Rep>, isHeartbeat = false): void {
    const serve = requestClass ? this.sched.scheduled(handler, requestClass) : handler;
    const isUpdate = requestClass?.type === ReqType.UPDATE;
    this.cart.handle(rpc, (request) => {
      if (isHeartbeat) return serve(request);
      this.requestCount++;
      // a client also waits for the updates that a leader forwards
      if (isUpdate || request.srcRank === undefined) this.load?.count(this.target);
      return serve(request);
    });
  }

  operation<A, R>(name: string, run: (args: A) => R | Promise<R>): void {
    assert(!this.operations.has(name), `operation ${name} is registered twice`);
    this.operations.set(name, run as Operation);
  }

  /** Runs an operation of this xstream. DER_UNREG when there is none of that name. */
  async runHere(name: string, args: unknown): Promise<unknown> {
    const run = this.operations.get(name);
    if (!run) throw new DaosError('UNREG', `xstream ${this.target} has no operation "${name}"`);
    return run(args);
  }

  /** Runs an operation on the xstream `to`, this one included. */
  protected abstract runOn(to: number, name: string, args: unknown, timeoutMs?: number): Promise<unknown>;

  onTarget<A, R>(target: number, name: string, args: A): Promise<R> {
    if (this.isStopping) return Promise.reject(stops(name));
    if (!(target >= 0 && target < this.engine.targetCount)) {
      return Promise.reject(new DaosError('INVAL', `this engine has no target ${target}`));
    }
    return this.runOn(target, name, args) as Promise<R>;
  }

  onSystem<A, R>(name: string, args: A): Promise<R> {
    if (this.isStopping) return Promise.reject(stops(name));
    return this.runOn(SYSTEM, name, args) as Promise<R>;
  }

  async collective<A, R>(name: string, args: A, options: CollectiveOptions<R> = {}): Promise<TargetOutcome<R>[]> {
    if (this.isStopping) throw stops(name);
    return runCollective(this.engine.targetCount, (target) => this.onTarget<A, R>(target, name, args), options);
  }

  async onTargets<A, R>(name: string, args: A, targets?: readonly number[]): Promise<R[]> {
    const list = targets ?? Array.from({ length: this.engine.targetCount }, (_, t) => t);
    const results = await Promise.allSettled(list.map((target) => this.onTarget<A, R>(target, name, args)));
    return results.map((result) => {
      if (result.status === 'rejected') throw result.reason;
      return result.value;
    });
  }

  async offload<A, R>(name: string, args: A): Promise<R> {
    if (this.isStopping) throw stops(name);
    return this.offloader.run(name, args) as Promise<R>;
  }

  provide<T>(key: TlsKey<T>, value: T): void {
    assert(!this.shared.has(key.name), `${key.name} is provided twice`);
    if ((key.tags & XSTREAM_TAGS[this.kind]) === 0) throw new DaosError('INVAL', `${key.name} does not exist on ${this.kind} xstreams`);
    if (this.shared.size >= TLS_KEYS_MAX) throw new DaosError('NOSPACE', `${key.name}: an xstream has at most ${TLS_KEYS_MAX} keys`);
    this.shared.set(key.name, value);
  }

  tls<T>(key: TlsKey<T>): T {
    if (!this.shared.has(key.name)) throw new DaosError('UNINIT', `nothing provides ${key.name} in this xstream`);
    return this.shared.get(key.name) as T;
  }
}

function stops(name: string): DaosError {
  return new DaosError('SHUTDOWN', `operation ${name}: the engine is stopping`);
}
