import type { Address } from '../connection/address.js';

/** A transport below CaRT: sockets, or one of libfabric's providers. */
export interface Provider {
  /** Port 0 picks a free one. DER_BUSY when the address is in use, DER_INVAL when it is not this host's. */
  listen(address: Address, acceptor: Acceptor): Promise<ChannelListener>;
  /** Calls one of the functions later, unless the returned one is called first. The channel does not keep the process alive. */
  connect(address: Address, connected: (channel: Channel) => void, failed: (error: Error) => void): () => void;
}

export interface Acceptor {
  accept(channel: Channel): void;
  /** A peer has no valid certificate. */
  refuse(error: Error, host: string | undefined): void;
}

export interface ChannelListener {
  readonly address: Address;
  /** Takes no more connections. May wait until the accepted ones are closed. */
  close(): Promise<void>;
  /** Ends the connections that have not been accepted yet. */
  abortHandshakes(): void;
}

/** A reliable, ordered stream of bytes in both directions. It borrows the memory that it sends from and receives into. */
export interface Channel {
  /** Undefined over a Unix socket. */
  readonly peer: Address | undefined;
  /** The name in the peer's certificate; undefined without certificates. */
  readonly component: string | undefined;
  /** Whether the peer can read a sent block by itself until `afterSent`. */
  readonly exposesMemory: boolean;
  /** Undefined unless both ends can map the same memory. */
  readonly memoryExchange?: MemoryExchange | undefined;
  /** Of the blocks that it still borrows. */
  readonly unsentBytes: number;
  /** Nothing more will be received in this turn of the event loop. */
  readonly isDrained: boolean;
  start(receiver: ChannelReceiver): void;
  send(blocks: readonly Uint8Array[]): void;
  /** Calls `done` when no block that was sent so far is read any more, delivered or not. */
  afterSent(done: () => void): void;
  /** The receiver has withdrawn its landing place. False when a transfer into it cannot be stopped: see `afterLanding`. */
  leaveLanding(): boolean;
  /** Calls `done` when no withdrawn landing place is written any more. */
  afterLanding(done: () => void): void;
  pause(): void;
  resume(): void;
  /** When it returns, no borrowed memory is read or written any more. */
  close(): void;
  closeAfterSent(): void;
}

/** How the two ends of a channel obtain a `SharedRegion`. Each step throws when the system refuses it. */
export interface MemoryExchange {
  /** The client prepares to receive a region. */
  request(): RegionRequest;
  /** The server creates a region, and sends it to the holder of the ticket. Throws DER_PROTO for a malformed ticket. */
  grant(ticket: Uint8Array): SharedRegion;
}

export interface RegionRequest {
  /** A secret for the server. */
  readonly ticket: Uint8Array;
  /** The region that the server has granted. */
  collect(): SharedRegion;
  close(): void;
}

/** Memory through which the data of frames bypasses the channel. The peer can write to it, so data is only ever copied in and out. */
export interface SharedRegion {
  /** Copies the blocks in, and returns the 16 bits that the peer needs to take them; 0 when there is not enough free space. */
  put(blocks: readonly Uint8Array[]): number;
  /** Copies what the peer has put, or discards it, and frees its space. DER_PROTO when `slots` does not match `length`. */
  take(slots: number, length: number, into: Uint8Array | undefined): void;
  close(): void;
}

/** Who takes what a channel receives. */
export interface ByteReceiver {
  /** `length` bytes came to the start of `buffer`. They are overwritten when this returns. */
  receiveShared(buffer: Buffer, length: number): void;
  /** Where the next bytes belong when that is known already: they are read to there, and no byte is copied. */
  landingPlace(): Uint8Array | undefined;
  /** So many bytes came to the landing place. */
  receiveLanded(length: number): void;
}

export interface ChannelReceiver extends ByteReceiver {
  /** Bytes that the receiver may keep. */
  receive(chunk: Buffer): void;
  /** A backlog of unsent bytes is gone. */
  onDrain(): void;
  /** The channel has ended. Never called from within a method of the channel, but possibly more than once. */
  close(cause: Error | undefined): void;
}
