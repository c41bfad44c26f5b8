import { DaosError } from '@daos/common';
import { REMOTE_KEY_BYTES } from '@daos/native/internal';

import { DATA_BYTES_MAX } from '../../limits.js';

/**
 * A message carries the next part of a channel's stream: the bytes behind its header, and then a block that it offers for an RMA read.
 * Either may be empty. The header is little-endian:
 *
 *     0  u8 version     2  u16 credits returned             8  address and key of the offered block
 *     1  u8 flags       4  u32 length of the offered block
 */
export const HEADER_BYTES = 8 + REMOTE_KEY_BYTES;
export const MESSAGE_BYTES = 32 * 1024;
/** A message that is not empty takes a credit, which returns when the receiver has consumed it. This bounds a paused receiver's memory. */
export const CREDITS = 64;
export const VERSION = 1;
const PING = 1;

export interface MessageHeader {
  /** Asks for any message in return. */
  readonly isPing: boolean;
  readonly credits: number;
  readonly offeredBytes: number;
}

export function writeHeader(message: Buffer, { isPing, credits, offeredBytes }: MessageHeader): void {
  message[0] = VERSION;
  message[1] = isPing ? PING : 0;
  message.writeUInt16LE(credits, 2);
  message.writeUInt32LE(offeredBytes, 4);
}

/** DER_PROTO. */
export function readHeader(message: Buffer, length: number): MessageHeader {
  if (length < HEADER_BYTES || message[0] !== VERSION) throw new DaosError('PROTO', `not a fabric message of version ${VERSION}`);
  const offeredBytes = message.readUInt32LE(4);
  if (offeredBytes > DATA_BYTES_MAX)
    throw new DaosError('PROTO', `an offer of ${offeredBytes} bytes exceeds the limit of ${DATA_BYTES_MAX}`);
  return { isPing: message[1] === PING, credits: message.readUInt16LE(2), offeredBytes };
}

export function remoteKeyIn(message: Buffer): Buffer {
  return message.subarray(HEADER_BYTES - REMOTE_KEY_BYTES, HEADER_BYTES);
}

/** Tags of operations: one for each receive buffer, one for each send buffer, and one for the RMA read. */
export const Tag = { FIRST_RECEIVE: 0, FIRST_SEND: 8, READ: 12 } as const;
