import { DaosError } from '@daos/common';

import { codecOf, msgpackrStruct } from '../wire/define_rpc.js';
import { f, type Field, type MessageOf } from '../wire/field.js';
import { RpcFeature, type MessageCodec, type RpcDef, type RpcRequest } from '../types.js';
import type { CollectiveScope } from './collective_plan.js';
import { topologyFromWire, topologyToWire, type TreeTopology } from './tree.js';

/** Added to the opcode of an RPC for its collective form; indices of RPCs stay below it. */
const COLLECTIVE_BIT = 0x8000;

const FLAG_FILTER_INVERT = 2;
const FLAG_FAILOUT = 4;

const HEADER_FIELDS = {
  group: f.str,
  groupVersion: f.u32,
  root: f.u32,
  topology: f.u32,
  flags: f.u32,
  filterRanks: f.array(f.u32),
};
const HEADER = msgpackrStruct(HEADER_FIELDS);
type Header = MessageOf<typeof HEADER_FIELDS>;

/** A collective request: the RPC's own input, and whom it is for. */
export interface CorpcRequest<Req> {
  readonly scope: CollectiveScope;
  /** Where forwarding fails, the handler does not run. */
  readonly failout: boolean;
  readonly input: Req;
}

/** What a module does at the nodes of a collective RPC, apart from handling it. */
export interface CorpcOps<Req, Rep> {
  /** Combines a child's reply with this node's; returns the new result. Without it, the node's own reply counts. */
  aggregate?(source: Rep, result: Rep): Rep;
  /** Same for the bytes behind the replies, empty where there are none. Without it, those of the node itself count. */
  aggregateData?(source: Uint8Array, result: Uint8Array): Uint8Array;
  /** Runs before the request is sent on. What it throws stops the forwarding and is the RPC's error. */
  preForward?(request: RpcRequest<Req>): void | Promise<void>;
  /** Runs after this node, which is not the root, has replied. */
  postReply?(request: RpcRequest<Req>): void;
}

export interface CollectiveOptions {
  /** Id of the group; default the primary group. In a secondary group all ranks are those of that group. */
  readonly group?: string;
  /** Ranks that are left out, or with `filterInvert` the only ones that are reached. */
  readonly filterRanks?: readonly number[];
  readonly filterInvert?: boolean;
  /** Default k-nomial with ratio 32. */
  readonly topology?: TreeTopology;
  /** Do not run the handler of a node that could not forward the request. */
  readonly failout?: boolean;
  /** Bytes behind the request; they reach every node. */
  readonly data?: readonly Uint8Array[];
  /** Deadline of the whole in ms; default that of the context. */
  readonly timeoutMs?: number;
  /** Abort gives DER_CANCELED; nodes that have the request go on with it. */
  readonly signal?: AbortSignal;
}

export interface CollectiveResult<Rep> {
  /** The combined reply; undefined when the RPC was for nobody. */
  readonly output: Rep | undefined;
  /** The combined bytes behind the replies; empty when there were none. */
  readonly data: Uint8Array;
}

/** Made once for each RPC. */
const forms = new WeakMap<object, unknown>();

/** The collective form of an RPC: its own opcode and a header in front of the input. */
export function collectiveForm<Req, Rep>(rpc: RpcDef<Req, Rep>): RpcDef<CorpcRequest<Req>, Rep> {
  // What is found under an RPC was made from it, so it has its types.
  const known = forms.get(rpc) as RpcDef<CorpcRequest<Req>, Rep> | undefined;
  if (known) return known;
  const form = makeForm(rpc);
  forms.set(rpc, form);
  return form;
}

function makeForm<Req, Rep>(rpc: RpcDef<Req, Rep>): RpcDef<CorpcRequest<Req>, Rep> {
  if (rpc.features & RpcFeature.NO_REPLY) {
    throw new DaosError('INVAL', `${rpc.name} is one-way, a collective RPC needs replies`);
  }
  if (rpc.opcode & COLLECTIVE_BIT) throw new DaosError('INVAL', `the index of ${rpc.name} is too high for a collective RPC`);
  return {
    name: `${rpc.name} (collective)`,
    opcode: (rpc.opcode | COLLECTIVE_BIT) >>> 0,
    features: rpc.features,
    // only servers start collective RPCs, and hand them on
    callers: 'servers',
    request: codecOf(requestField(rpc.request)),
    reply: rpc.reply,
  };
}

function requestField<Req>(input: MessageCodec<Req>): Field<CorpcRequest<Req>> {
  return {
    write(out, request) {
      HEADER.write(out, headerOf(request));
      input.write(out, request.input);
    },
    read(reader) {
      const header = HEADER.read(reader);
      return { ...requestOf(header), input: input.read(reader) };
    },
  };
}

function headerOf({ scope, failout }: CorpcRequest<unknown>): Header {
  return {
    group: scope.groupId,
    groupVersion: scope.groupVersion,
    root: scope.root,
    topology: topologyToWire(scope.topology),
    flags: (scope.filterInvert ? FLAG_FILTER_INVERT : 0) | (failout ? FLAG_FAILOUT : 0),
    filterRanks: scope.filterRanks,
  };
}

function requestOf(header: Header): Omit<CorpcRequest<unknown>, 'input'> {
  if (header.flags & ~(FLAG_FILTER_INVERT | FLAG_FAILOUT)) {
    throw new DaosError('PROTO', `unknown flags 0x${header.flags.toString(16)} of a collective RPC`);
  }
  return {
    scope: {
      groupId: header.group,
      groupVersion: header.groupVersion,
      root: header.root,
      topology: topologyFromWire(header.topology),
      filterRanks: header.filterRanks,
      filterInvert: (header.flags & FLAG_FILTER_INVERT) !== 0,
    },
    failout: (header.flags & FLAG_FAILOUT) !== 0,
  };
}
