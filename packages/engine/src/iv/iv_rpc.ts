import { defineRpc, f, type MessageCodec, type MessageOf } from '@daos/cart';
import { DaosError } from '@daos/common';

import { IV_KEY_DATA_MAX, type IvFetchMessage } from './iv_types.js';

const MODULE = 0xf4;
const VERSION = 2;

/** Encoded values up to this length travel in the body of a message, longer ones behind it. */
export const IV_INLINE_BYTES_MAX = 19 * 1024;

const VARIABLE = {
  /** Id of the group, and so of the namespace. */
  group: f.str,
  groupVersion: f.u32,
  master: f.u32,
  classId: f.u32,
  classVersion: f.u32,
  data: f.bytes,
};

const VALUE = {
  /** False: the variable is invalid. */
  hasValue: f.bool,
  /** The encoded value, unless it is behind the body. */
  inline: f.nullable(f.bytes),
};

/** Asks the node above for a variable. */
export const IV_FETCH = defineRpc({
  name: 'IV_FETCH',
  module: MODULE,
  version: VERSION,
  index: 0,
  callers: 'servers',
  request: VARIABLE,
  reply: VALUE,
});

/** A change on its way up. The reply has a value when it was asked for. */
export const IV_UPDATE = defineRpc({
  name: 'IV_UPDATE',
  module: MODULE,
  version: VERSION,
  index: 1,
  callers: 'servers',
  request: { ...VARIABLE, ...VALUE, isEager: f.bool, isBidirectional: f.bool, toRoot: f.bool },
  reply: VALUE,
});

/** The master tells all others of a change: collective. */
export const IV_SYNC = defineRpc({
  name: 'IV_SYNC',
  module: MODULE,
  version: VERSION,
  index: 2,
  callers: 'servers',
  request: { ...VARIABLE, ...VALUE },
  reply: {},
});

export function variableToWire({ namespace, groupVersion, key }: IvFetchMessage): MessageOf<typeof VARIABLE> {
  const { rank, classId, version, data } = key;
  return { group: namespace, groupVersion, master: rank, classId, classVersion: version, data };
}

/** Throws DER_PROTO for a key that is too long. */
export function variableFromWire(wire: MessageOf<typeof VARIABLE>): IvFetchMessage {
  const { group, groupVersion, master, classId, classVersion, data } = wire;
  if (data.length > IV_KEY_DATA_MAX) throw new DaosError('PROTO', `IV key of ${data.length} bytes exceeds the limit of ${IV_KEY_DATA_MAX}`);
  return { namespace: group, groupVersion, key: { rank: master, classId, version: classVersion, data: new Uint8Array(data) } };
}

/** A value as it travels. */
export interface WireValue {
  readonly fields: MessageOf<typeof VALUE>;
  /** What goes behind the body. */
  readonly data: readonly Uint8Array[];
}

/** @param value undefined: the variable is invalid. Throws DER_INVAL for a value that its class does not have. */
export function valueToWire(codec: MessageCodec<unknown>, value: unknown): WireValue {
  if (value === undefined) return { fields: { hasValue: false }, data: [] };
  const bytes = codec.encode(value);
  if (bytes.length <= IV_INLINE_BYTES_MAX) return { fields: { hasValue: true, inline: bytes }, data: [] };
  return { fields: { hasValue: true }, data: [bytes] };
}

/** A value with memory of its own; undefined for an invalid one. Throws DER_PROTO for bytes that are none of its class. */
export function valueFromWire(codec: MessageCodec<unknown>, fields: MessageOf<typeof VALUE>, data: Uint8Array): unknown {
  if (!fields.hasValue) return undefined;
  return codec.decode(new Uint8Array(fields.inline ?? data));
}
