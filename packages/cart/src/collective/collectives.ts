import { DaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';

import type { DeadlineTimer } from '../call/deadline_timer.js';
import { totalLength } from '../wire/frame_writer.js';
import type { PrimaryGroup } from '../group/primary_group.js';
import type { SecondaryGroup } from '../group/secondary_group.js';
import type { InboundRequest } from '../call/inbound_request.js';
import type { Registration } from '../call/server_side.js';
import type { NetMetrics } from '../net_metrics.js';
import { RpcFeature, type RpcCaller, type RpcDef, type RpcHandler, type RpcReply, type RpcRequest } from '../types.js';
import { asDaosError, type CollectiveOutcome, type CollectiveReply } from './collective_node.js';
import { isExcluded, planCollective, type CollectiveScope } from './collective_plan.js';
import { runCollectiveNode } from './collective_run.js';
import { collectiveForm, type CollectiveOptions, type CollectiveResult, type CorpcOps, type CorpcRequest } from './corpc.js';
import { checkTopology, TREE_TOPOLOGY_DEFAULT } from './tree.js';

const log = getLogger('corpc');

/** What collectives need of their context. */
export interface CollectiveHost {
  readonly caller: RpcCaller;
  readonly group: PrimaryGroup;
  readonly timer: DeadlineTimer;
  /** Tag on which this context serves; a collective RPC reaches the same tag of every rank. */
  readonly tag: number;
  readonly isServing: boolean;
  readonly metrics: NetMetrics;
  /** See `CartListenOptions`. */
  readonly onInternalError: ((error: unknown) => void) | undefined;
  /** Deadline of calls that have none of their own. */
  readonly timeoutMs: number;
  /** Time stamp for the handler of the node that starts an RPC. */
  stampHlc(): bigint;
}

/** A collective RPC with what this context does for it. */
interface Corpc<Req, Rep> {
  readonly rpc: RpcDef<Req, Rep>;
  readonly handler: RpcHandler<Req, Rep>;
  readonly ops: CorpcOps<Req, Rep>;
}

/** What a node answers, and what is combined. */
interface NodeReply<Rep> {
  readonly output: Rep;
  readonly data: Uint8Array;
}

const NOTHING = new Uint8Array(0);

/** One node's share of a collective RPC. */
interface Share<Req> {
  readonly request: CorpcRequest<Req>;
  readonly group: PrimaryGroup | SecondaryGroup;
  /** The request as handlers and callbacks see it. */
  readonly view: RpcRequest<Req>;
  /** Bytes behind the request, for the children. */
  readonly data: readonly Uint8Array[];
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** Starts collective RPCs and takes part in those that others start. */
export class Collectives {
  private readonly registered = new Map<number, Corpc<unknown, unknown>>();

  constructor(private readonly host: CollectiveHost) {}

  /** Takes an RPC into service and returns what serves its collective form. */
  register<Req, Rep>(rpc: RpcDef<Req, Rep>, handler: RpcHandler<Req, Rep>, ops: CorpcOps<Req, Rep>): Registration {
    const corpc: Corpc<Req, Rep> = { rpc, handler, ops };
    const form = collectiveForm(rpc);
    this.registered.set(rpc.opcode, corpc as unknown as Corpc<unknown, unknown>);
    return {
      rpc: form as unknown as Registration['rpc'],
      // The table finds this by the opcode of `form`, so the input is what `form` decoded.
      handler: (request) => this.serve(corpc, request, request.input as CorpcRequest<Req>),
    };
  }

  /** See `CartContext.collective`. */
  async start<Req, Rep>(rpc: RpcDef<Req, Rep>, input: Req, options: CollectiveOptions = {}): Promise<CollectiveResult<Rep>> {
    const { host } = this;
    if (!host.isServing) throw new DaosError('NO_PERM', `${rpc.name}: only servers can start collective RPCs`);
    const corpc = this.registered.get(rpc.opcode) as Corpc<Req, Rep> | undefined;
    if (!corpc) throw new DaosError('UNREG', `${rpc.name} is not registered as a collective RPC here`);
    const group = this.groupOf(options.group ?? host.group.id);
    const request = { scope: scopeOf(group, options), failout: options.failout ?? false, input };
    planCollective(request.scope, group);
    const timeoutMs = options.timeoutMs ?? host.timeoutMs;
    const data = options.data ?? [];
    const view = this.localView(input, data, timeoutMs);
    const { metrics } = host;
    metrics.corpcCreated.increment();
    try {
      const run = this.run(corpc, { request, group, view, data, timeoutMs, signal: options.signal });
      const outcome = await this.bounded(run, corpc, timeoutMs, options.signal);
      if (outcome.error) throw outcome.error;
      metrics.corpcCompleted.increment();
      return { output: outcome.output?.output, data: outcome.output?.data ?? NOTHING };
    } catch (error) {
      metrics.corpcFailed.increment();
      throw error;
    }
  }

  /** A request came from the parent in the tree. */
  private async serve<Req, Rep>(corpc: Corpc<Req, Rep>, inbound: InboundRequest, request: CorpcRequest<Req>): Promise<RpcReply<Rep>> {
    const group = this.groupOf(request.scope.groupId);
    const data = await inbound.data();
    const view = viewOf(request.input, data, inbound, group.primaryRankOf(request.scope.root));
    const share = { request, group, view, data: data.length > 0 ? [data] : [], timeoutMs: inbound.timeLeftMs() };
    try {
      const outcome = await this.run(corpc, share);
      if (outcome.error) throw outcome.error;
      if (outcome.output === undefined) throw new DaosError('NOREPLY', `${corpc.rpc.name}: its handler did not reply`);
      return { output: outcome.output.output, data: [outcome.output.data] };
    } finally {
      if (corpc.ops.postReply) setImmediate(() => this.afterReply(corpc, view));
    }
  }

  /** Sends the request on, runs the handler, and combines what comes back. Ends when all have answered. */
  private async run<Req, Rep>(corpc: Corpc<Req, Rep>, share: Share<Req>): Promise<CollectiveOutcome<NodeReply<Rep>>> {
    const { rpc, ops } = corpc;
    const { request, group, view } = share;
    let children: readonly number[] = [];
    let forwardError: DaosError | undefined;
    try {
      await ops.preForward?.(view);
      children = planCollective(request.scope, group).children;
    } catch (error) {
      forwardError = asDaosError(error, `forwarding ${rpc.name}`);
    }
    const isForwarderOnly = group.selfRank !== undefined && isExcluded(request.scope, group.selfRank);
    const runsHandler = !isForwarderOnly && !(forwardError && request.failout);
    return runCollectiveNode<NodeReply<Rep>>({
      children,
      callChild: (child) => this.callChild(rpc, child, share),
      handle: runsHandler ? () => this.handle(corpc, view) : undefined,
      forwardError,
      aggregate: (source, result) => ({
        output: ops.aggregate?.(source.output, result.output) ?? result.output,
        data: ops.aggregateData?.(source.data, result.data) ?? result.data,
      }),
    });
  }

  /** Never rejects: what a handler throws is its reply. */
  private async handle<Req, Rep>({ rpc, handler }: Corpc<Req, Rep>, view: RpcRequest<Req>): Promise<CollectiveReply<NodeReply<Rep>>> {
    try {
      const reply: RpcReply<Rep> | undefined = await handler(view);
      if (reply) return { error: undefined, output: { output: reply.output, data: joined(reply.data) } };
      return { error: new DaosError('NOREPLY', `${rpc.name}: its handler did not reply`) };
    } catch (error) {
      if (!(error instanceof DaosError)) this.host.onInternalError?.(error);
      return { error: asDaosError(error, rpc.name) };
    }
  }

  private async callChild<Req, Rep>(rpc: RpcDef<Req, Rep>, child: number, share: Share<Req>): Promise<CollectiveReply<NodeReply<Rep>>> {
    const { request, group, data, timeoutMs, signal } = share;
    try {
      const rank = group.primaryRankOf(child);
      if (rank === undefined) throw new DaosError('OOG', `rank ${child} left group ${group.id}`);
      this.host.metrics.forwarded.increment();
      const reply = await this.host.caller.call({ rank, tag: this.host.tag }, collectiveForm(rpc), request, {
        data,
        timeoutMs,
        ...(signal && { signal }),
      });
      return { error: undefined, output: reply };
    } catch (error) {
      return { error: asDaosError(error, rpc.name) };
    }
  }

  private groupOf(id: string): PrimaryGroup | SecondaryGroup {
    const { group } = this.host;
    const found = id === group.id ? group : group.secondary(id);
    if (!found) throw new DaosError('INVAL', `group ${id} does not exist on this rank`);
    return found;
  }

  private localView<Req>(input: Req, blocks: readonly Uint8Array[], timeoutMs: number): RpcRequest<Req> {
    const { host } = this;
    const deadline = performance.now() + timeoutMs;
    const timeLeftMs = (): number => Math.max(1, deadline - performance.now());
    const data = blocks.length === 1 && blocks[0] ? blocks[0] : Buffer.concat(blocks);
    const from = { hlc: host.stampHlc(), tag: host.tag, peer: 'this rank', timeLeftMs };
    return viewOf(input, data, from, host.group.selfRank);
  }

  /** The root gives up at the deadline and when aborted, even if a handler here goes on. */
  private bounded<T, Req, Rep>(run: Promise<T>, { rpc }: Corpc<Req, Rep>, timeoutMs: number, signal?: AbortSignal): Promise<T> {
    return new Promise((resolve, reject) => {
      const abort = (): void => reject(new DaosError('CANCELED', `${rpc.name}: aborted`));
      if (signal?.aborted) return abort();
      signal?.addEventListener('abort', abort, { once: true });
      const stopTimer =
        rpc.features & RpcFeature.NO_TIMEOUT
          ? undefined
          : this.host.timer.after(timeoutMs, () =>
              reject(new DaosError('TIMEDOUT', `${rpc.name}: did not complete within ${timeoutMs} ms`)),
            );
      run.then(resolve, reject).finally(() => {
        stopTimer?.();
        signal?.removeEventListener('abort', abort);
      });
    });
  }

  private afterReply<Req, Rep>({ rpc, ops }: Corpc<Req, Rep>, view: RpcRequest<Req>): void {
    try {
      ops.postReply?.(view);
    } catch (error) {
      log.error(`${rpc.name}: failed after replying: ${(error as Error)?.stack ?? String(error)}`);
    }
  }
}

function joined(blocks: readonly Uint8Array[] = []): Uint8Array {
  const [only = NOTHING] = blocks;
  return blocks.length > 1 ? Buffer.concat(blocks) : only;
}

function scopeOf(group: PrimaryGroup | SecondaryGroup, options: CollectiveOptions): CollectiveScope {
  const { selfRank } = group;
  if (selfRank === undefined) throw new DaosError('GRPVER', `this engine has no rank in group ${group.id} yet`);
  const topology = options.topology ?? TREE_TOPOLOGY_DEFAULT;
  checkTopology(topology);
  return {
    groupId: group.id,
    groupVersion: group.version,
    root: selfRank,
    topology,
    filterRanks: options.filterRanks ?? [],
    filterInvert: options.filterInvert ?? false,
  };
}

function viewOf<Req>(
  input: Req,
  data: Uint8Array,
  from: Pick<RpcRequest<unknown>, 'hlc' | 'tag' | 'peer' | 'timeLeftMs'>,
  srcRank: number | undefined,
): RpcRequest<Req> {
  const { hlc, tag, peer } = from;
  return { input, dataLength: totalLength([data]), data: () => data, timeLeftMs: () => from.timeLeftMs(), hlc, srcRank, tag, peer };
}
