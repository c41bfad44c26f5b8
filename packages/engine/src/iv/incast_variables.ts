import type { CartContext, RpcRequest, SecondaryGroup } from '@daos/cart';
import { DaosError } from '@daos/common';
import { systemClock, type Clock } from '@daos/gurt';

import { IvNamespace } from './iv_namespace.js';
import { IvNamespaces } from './iv_namespaces.js';
import { IV_FETCH, IV_SYNC, IV_UPDATE, valueFromWire, valueToWire, variableFromWire, type WireValue } from './iv_rpc.js';
import { CartIvTransport, type IvWireClass } from './iv_transport.js';
import type { IvKey } from './iv_types.js';

export interface IncastVariablesOptions {
  /** Of the system xstream. */
  readonly context: CartContext;
  readonly clock?: Pick<Clock, 'setTimer' | 'monotonicMs'>;
}

export interface IvNamespaceSpec {
  /** Among whom the variables spread: the pool's group. It is its owner who changes and destroys it. */
  readonly group: SecondaryGroup;
  readonly classes: readonly IvWireClass[];
  /** The system is being checked: nobody waits for a rank that is missing. */
  readonly isChecking?: boolean;
}

type RequestInput<Rpc> = Rpc extends { readonly request: { decode(bytes: Uint8Array): infer Req } } ? Req : never;

/**
 * Incast variables of an engine, over CaRT: serves what other engines send and has the namespaces, one per pool. Life of a
 * namespace: `create` with the pool → `setMaster` (rank in the group, term) whenever one is elected → `remove`.
 */
export class IncastVariables {
  private readonly namespaces = new IvNamespaces<IvWireClass>();
  private readonly aborter = new AbortController();

  /** Throws DER_EXIST when the context serves incast variables already. */
  constructor(private readonly options: IncastVariablesOptions) {
    const { context } = options;
    context.handle(IV_FETCH, (request) => this.serveFetch(request));
    context.handle(IV_UPDATE, (request) => this.serveUpdate(request));
    context.handleCollective(IV_SYNC, (request) => this.serveSync(request));
  }

  /**
   * Begins a namespace whose id is that of its group. Throws DER_EXIST when the group has one, DER_INVAL for a group of
   * another context, DER_SHUTDOWN after `close`.
   */
  create({ group, classes, isChecking = false }: IvNamespaceSpec): IvNamespace<IvWireClass> {
    const { context, clock = systemClock } = this.options;
    if (this.aborter.signal.aborted) throw new DaosError('SHUTDOWN', `namespace ${group.id}: the engine is stopping`);
    if (group.primary !== context.group) throw new DaosError('INVAL', `namespace ${group.id}: its group belongs to another context`);
    const transport = new CartIvTransport({ context, group, classes, signal: this.aborter.signal });
    const namespace = new IvNamespace({ id: group.id, group, classes, transport, clock, isChecking });
    this.namespaces.add(namespace);
    return namespace;
  }

  /** Throws DER_NONEXIST. */
  get(groupId: string): IvNamespace<IvWireClass> {
    return this.namespaces.get(groupId);
  }

  /** Stops a namespace: no operation begins, waits for those under way, forgets. A missing one is fine. */
  remove(groupId: string): Promise<void> {
    return this.namespaces.remove(groupId);
  }

  /** Stops all namespaces; calls under way end with DER_CANCELED. The context stays open. */
  async close(): Promise<void> {
    const all = this.namespaces.list();
    for (const namespace of all) namespace.leaderStop();
    this.aborter.abort();
    await Promise.all(all.map(({ id }) => this.namespaces.remove(id)));
  }

  private async serveFetch({ input, srcRank }: RpcRequest<RequestInput<typeof IV_FETCH>>): Promise<WireReply> {
    checkSender(srcRank);
    const message = variableFromWire(input);
    return this.reply(message.namespace, message.key, await this.namespaces.onFetch(message));
  }

  private async serveUpdate(request: RpcRequest<RequestInput<typeof IV_UPDATE>>): Promise<WireReply> {
    const { input, srcRank } = request;
    checkSender(srcRank);
    const { isEager, isBidirectional, toRoot } = input;
    const message = variableFromWire(input);
    const value = valueFromWire(this.codecOf(message), input, await request.data());
    const answer = await this.namespaces.onUpdate({ ...message, value, sync: isEager ? 'eager' : 'none', isBidirectional, toRoot });
    return this.reply(message.namespace, message.key, isBidirectional ? answer : undefined);
  }

  /** Nothing is awaited before the namespace has the change: those below this node hear of it later. */
  private async serveSync(request: RpcRequest<RequestInput<typeof IV_SYNC>>): Promise<{ output: Record<string, never> }> {
    // of a collective RPC, that is the rank that the master has in the group here
    if (request.srcRank === undefined)
      throw new DaosError('GRPVER', `the master of group ${request.input.group} is not yet known on this rank`);
    const message = variableFromWire(request.input);
    const data = request.data();
    const bytes = data instanceof Uint8Array ? data : await data;
    await this.namespaces.onSync({ ...message, value: valueFromWire(this.codecOf(message), request.input, bytes) });
    return { output: {} };
  }

  private codecOf({ namespace, key }: { readonly namespace: string; readonly key: IvKey }): IvWireClass['codec'] {
    return this.namespaces.get(namespace).classOf(key).codec;
  }

  private reply(namespace: string, key: IvKey, value: unknown): WireReply {
    const { fields, data } = valueToWire(this.codecOf({ namespace, key }), value);
    return { output: fields, data };
  }
}

interface WireReply {
  readonly output: WireValue['fields'];
  readonly data: readonly Uint8Array[];
}

/** Variables are for engines. Throws DER_NO_PERM for a sender without a rank. */
function checkSender(srcRank: number | undefined): void {
  if (srcRank === undefined) throw new DaosError('NO_PERM', 'incast variables are for engines only');
}
