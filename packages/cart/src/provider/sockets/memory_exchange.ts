import { randomBytes } from 'node:crypto';

import { DaosError } from '@daos/common';
import { MemoryMailbox, sendSharedMemory } from '@daos/native/internal';

import type { MemoryExchange } from '../provider.js';
import { MAPPED_BYTES, SlotRegion } from './slot_region.js';

/** A ticket consists of the mailbox's public id and a secret token. */
const ID_BYTES = 16;
const TICKET_BYTES = 32;

/**
 * Node.js discards descriptors that arrive on its sockets, so the client opens a mailbox for them. The server creates the memory, and
 * therefore never handles a descriptor of a client.
 */
export const mailboxExchange: MemoryExchange = {
  request() {
    const ticket = randomBytes(TICKET_BYTES);
    const { name, token } = parseTicket(ticket);
    const mailbox = new MemoryMailbox(name);
    return { ticket, collect: () => new SlotRegion(mailbox.receive(token, MAPPED_BYTES), 'client'), close: () => mailbox.close() };
  },

  grant(ticket) {
    const { name, token } = parseTicket(ticket);
    return new SlotRegion(sendSharedMemory(name, token, MAPPED_BYTES), 'server');
  },
};

/** The fixed prefix keeps a client from making the server send to any other socket. */
export function parseTicket(ticket: Uint8Array): { readonly name: string; readonly token: Uint8Array } {
  if (ticket.length !== TICKET_BYTES) throw new DaosError('PROTO', `invalid ticket of ${ticket.length} bytes for shared memory`);
  return { name: `daos/memory/${Buffer.from(ticket.subarray(0, ID_BYTES)).toString('hex')}`, token: ticket.subarray(ID_BYTES) };
}
