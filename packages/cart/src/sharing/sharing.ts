import type { SharedRegion } from '../provider/provider.js';

/**
 * The `value` of a SHARE frame. A server whose HELLO_REPLY has the flag SHARES_MEMORY shares a region in these steps:
 *
 * 1. The client sends REQUEST, with a ticket as its data.
 * 2. The server sends the region to the ticket's address and replies with GRANT, or refuses with END.
 * 3. The client maps the region and sends ACCEPT. Only then does the server write to it: had the client died, another process might
 *    have taken over the address.
 * 4. The client sends END when it needs the region no longer, or could not map it. The server unmaps it and replies with END, and the
 *    client unmaps it. Frames are ordered, so each side has by then taken all data of the other.
 */
export const ShareStep = { REQUEST: 1, GRANT: 2, ACCEPT: 3, END: 4 } as const;

/** What the negotiation needs of its connection. */
export interface SharingLink {
  sendStep(step: number, ticket?: Uint8Array): void;
  /** Where the data of the next frames may be, for each direction. */
  useRegion(incoming: SharedRegion | undefined, outgoing: SharedRegion | undefined): void;
}
