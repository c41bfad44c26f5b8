import { TAG_SYSTEM, type CartContext, type Endpoint, type MessageCodec, type SecondaryGroup } from '@daos/cart';
import { DaosError } from '@daos/common';

import { IV_FETCH, IV_SYNC, IV_UPDATE, valueFromWire, valueToWire, variableToWire } from './iv_rpc.js';
import { IV_TOPOLOGY } from './iv_tree.js';
import type { IvClass, IvFetchMessage, IvKey, IvSyncMessage, IvTransport, IvUpdateMessage } from './iv_types.js';

/** A class of variables that CaRT can carry. */
export interface IvWireClass<V = unknown> extends IvClass<V> {
  readonly codec: MessageCodec<V>;
}

export interface CartIvTransportOptions {
  readonly context: CartContext;
  /** Whose ranks the messages are for. */
  readonly group: SecondaryGroup;
  readonly classes: readonly IvWireClass[];
  /** Abort ends calls under way with DER_CANCELED. */
  readonly signal: AbortSignal;
}

/**
 * Carries the messages of one namespace between the system xstreams of a group. Syncs are collective RPCs over the tree in
 * which fetches go up, so a node has a change before those below it: what they fetch from it is not older.
 */
export class CartIvTransport implements IvTransport {
  private readonly codecs: ReadonlyMap<number, MessageCodec<unknown>>;

  constructor(private readonly options: CartIvTransportOptions) {
    this.codecs = new Map(options.classes.map(({ id, codec }) => [id, codec]));
  }

  async fetch(rank: number, message: IvFetchMessage): Promise<unknown> {
    const { context, signal } = this.options;
    const { output, data } = await context.call(this.endpoint(rank), IV_FETCH, variableToWire(message), { signal });
    const value = valueFromWire(this.codecOf(message.key), output, data);
    if (value === undefined) throw new DaosError('PROTO', `rank ${rank} returned no value for a fetch of class ${message.key.classId}`);
    return value;
  }

  async update(rank: number, message: IvUpdateMessage): Promise<unknown> {
    const { context, signal } = this.options;
    const { sync, isBidirectional, toRoot } = message;
    const codec = this.codecOf(message.key);
    const { fields, data } = valueToWire(codec, message.value);
    const input = { ...variableToWire(message), ...fields, isEager: sync === 'eager', isBidirectional, toRoot };
    const reply = await context.call(this.endpoint(rank), IV_UPDATE, input, { data, signal });
    return valueFromWire(codec, reply.output, reply.data);
  }

  async sync(message: IvSyncMessage): Promise<void> {
    const { context, group, signal } = this.options;
    const { fields, data } = valueToWire(this.codecOf(message.key), message.value);
    const filterRanks = group.selfRank === undefined ? [] : [group.selfRank];
    await context.collective(
      IV_SYNC,
      { ...variableToWire(message), ...fields },
      { group: group.id, filterRanks, topology: IV_TOPOLOGY, data, signal },
    );
  }

  private endpoint(rank: number): Endpoint {
    return { rank: this.options.group.s2p(rank), tag: TAG_SYSTEM };
  }

  private codecOf({ classId }: IvKey): MessageCodec<unknown> {
    const codec = this.codecs.get(classId);
    if (!codec) throw new DaosError('NONEXIST', `namespace ${this.options.group.id} has no class ${classId}`);
    return codec;
  }
}
