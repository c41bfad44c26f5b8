/** Classes of incast variables, numbered as in DAOS. */
export const IvClassId = {
  POOL_MAP: 1,
  POOL_PROP: 2,
  POOL_CONN: 3,
  REBUILD: 4,
  OID: 5,
  CONT_SNAP: 6,
  CONT_CAPA: 7,
  CONT_PROP: 8,
  POOL_HDL: 9,
  CONT_TRACK_EPOCH_REPORT: 10,
  CONT_TRACK_EPOCH: 11,
  CHK: 12,
} as const;

/** Bytes of a key that belong to its class. */
export const IV_KEY_DATA_MAX = 48;

/** Names a variable of a namespace. */
export interface IvKey {
  /** Who is the master, as its sender knows. */
  readonly rank: number;
  readonly classId: number;
  /** Of the class's protocol: versions do not meet. */
  readonly version: number;
  /** At most 48 bytes, for the class to say which of its variables this is. */
  readonly data: Uint8Array;
}

/** How the other nodes hear of an update. */
export type IvSyncMode =
  /** Not at all. */
  | 'none'
  /** Before the update is over. */
  | 'eager'
  /** By and by: the update is over at once, its failure is logged. */
  | 'lazy';

/** What the nodes of a namespace do with the variables of a class. Values pass between nodes: they are plain data. */
export interface IvClass<V = unknown> {
  readonly id: number;
  readonly version: number;
  /** Keys with the same entry are one variable; default: those with the same data. */
  entryOf?(data: Uint8Array): string;
  /** At the master: the value when none is cached. DER_NONEXIST when there is none. */
  fetch?(data: Uint8Array): V | Promise<V>;
  /** An update passes on its way up, at the end at the master: the value that goes on. Default: as it came. */
  update?(data: Uint8Array, value: V, isMaster: boolean): V | Promise<V>;
  /** A value came down, was updated here (at the master), or became invalid; or a fetch failed. */
  refresh?(data: Uint8Array, change: IvChange<V>): void | Promise<void>;
  /** Whether a cached value still counts; default: until it is replaced or invalidated. */
  isValid?(data: Uint8Array, value: V): boolean;
}

export type IvChange<V> =
  | { readonly kind: 'value'; readonly value: V }
  | { readonly kind: 'invalid' }
  | { readonly kind: 'failed'; readonly error: Error };

interface IvMessage {
  readonly namespace: string;
  /** Of the sender's group: another one is DER_GRPVER. */
  readonly groupVersion: number;
  readonly key: IvKey;
}

export type IvFetchMessage = IvMessage;

export interface IvUpdateMessage extends IvMessage {
  /** Undefined: the variable becomes invalid. */
  readonly value: unknown;
  readonly sync: 'none' | 'eager';
  /** The value that the master returns flows back down the same way. */
  readonly isBidirectional: boolean;
  /** Past the tree, straight to the master. */
  readonly toRoot: boolean;
}

export interface IvSyncMessage extends IvMessage {
  /** Undefined: the variable becomes invalid. */
  readonly value: unknown;
}

/** Carries messages between the nodes. Failures are `DaosError`s: of the transport, or what the other node threw. */
export interface IvTransport {
  /** The value of a variable. */
  fetch(rank: number, message: IvFetchMessage): Promise<unknown>;
  /** The value at the master afterwards. */
  update(rank: number, message: IvUpdateMessage): Promise<unknown>;
  /** To all other members of the group; resolves when all have taken it. */
  sync(message: IvSyncMessage): Promise<void>;
}

/** The members among whom a namespace's variables spread, as a node knows them. CaRT's `SecondaryGroup` is one. */
export interface IvGroup {
  readonly version: number;
  /** The node's own rank in the group; undefined while it is no member. */
  readonly selfRank: number | undefined;
  /** Ascending. */
  ranks(): readonly number[];
}
