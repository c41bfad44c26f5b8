/** Limits of the wire. Reaching one gives a defined error or back-pressure. */

/** Largest message body. Object data travels behind the body, so bodies stay small; pool maps are the largest. */
export const BODY_BYTES_MAX = 4 * 1024 * 1024;
/** Largest byte or text string inside a body. */
export const STRING_BYTES_MAX = BODY_BYTES_MAX;
/** Request data up to this length rides behind the body; more is pulled by the receiver. */
export const INLINE_BYTES_MAX = 128 * 1024;
/** Largest data of one request or reply. */
export const DATA_BYTES_MAX = 64 * 1024 * 1024;
/** One piece of a bulk transfer: other RPCs of the connection get their turn between pieces. */
export const BULK_PIECE_BYTES = 1024 * 1024;
/** Calls of a client whose data is to be pulled, at a time (D_QUOTA_BULKS); the others wait in order. */
export const BULK_QUOTA_CLIENT = 64;
/** Pieces of one bulk transfer that are asked for at a time. */
export const BULK_PIECES_IN_FLIGHT = 4;
/** Memory of one context for data pulled from clients; requests beyond it wait their turn. */
export const BULK_BUDGET_BYTES = 256 * 1024 * 1024;
/** As much again for data pulled from other engines: room for a few of the largest requests. */
export const ENGINE_BULK_BUDGET_BYTES = 256 * 1024 * 1024;
/** Memory of one context for requests whose data came inline, for clients and for engines; beyond it, their connections are not read. */
export const INBOUND_BYTES_MAX = 256 * 1024 * 1024;
/** Shared memory of one connection, half for each direction. Data that does not fit at the moment takes the socket. Part of the protocol. */
export const SHARED_REGION_BYTES = 8 * 1024 * 1024;
/** Shared memory of one context (D_SHARED_MEMORY); further connections use only their sockets. */
export const SHARED_BUDGET_BYTES = 128 * 1024 * 1024;
/** A connection has shared memory while it carries this much bulk data in a period: new pages cost more than the socket's copies. */
export const SHARING_BYTES_MIN = 16 * 1024 * 1024;
export const SHARING_PERIOD_MS = 10_000;

/** Calls on the wire per connection (CRT_CREDIT_EP_CTX); the others wait in order. */
export const IN_FLIGHT_DEFAULT = 256;
export const IN_FLIGHT_MAX = 4096;
/** Calls that may wait for a connection; one more fails with DER_OVERLOAD_RETRY. */
export const QUEUE_MAX = 65_536;
/** Requests of one connection that are being served; beyond it, the connection is not read. */
export const SERVING_MAX = 2 * IN_FLIGHT_MAX;
/** Unsent bytes of a connection at which it takes no more work. */
export const UNSENT_BYTES_HIGH = 8 * 1024 * 1024;
export const CONNECTIONS_MAX = 16_384;

export const TIMEOUT_DEFAULT_MS = 60_000;
export const TIMEOUT_MAX_MS = 3_600_000;
export const CONNECT_TIMEOUT_MS = 10_000;
export const HELLO_TIMEOUT_MS = 10_000;
/** After so long without a byte the kernel asks whether the peer's host is still there; one that does not answer is gone. */
export const SILENCE_MS_MAX = 60_000;
/** TCP doubles the pause between retransmissions up to two minutes, for which a connection would stay silent after its link is back. */
export const UNACKNOWLEDGED_MS_MAX = 15_000;
/** How long a peer may take to read what is queued of a call that was given up. */
export const LEAVE_TIMEOUT_MS = 5_000;
/** Text of an error that travels. */
export const ERROR_TEXT_MAX = 1024;
