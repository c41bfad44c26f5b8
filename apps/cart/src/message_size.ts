import { DATA_BYTES_MAX } from '@daos/cart';
import { DaosError } from '@daos/common';

const SIZES_MAX = 256;

/** How DAOS's programs name a way to transfer data. */
export type TransferKind = 'EMPTY' | 'IOV' | 'BULK';

export interface TransferSize {
  readonly kind: TransferKind;
  readonly bytes: number;
}

/** What one kind of call sends and gets back. */
export interface MessageSize {
  readonly send: TransferSize;
  readonly reply: TransferSize;
}

/**
 * Parses a list of message sizes: `N` both ways, or `SEND REPLY`, separated by commas, in parentheses if you like;
 * a size may have a prefix `b` (bulk) or `i` (inline) and a suffix K, M or G. Throws DER_INVAL.
 */
export function messageSizesParse(text: string): MessageSize[] {
  const parts = text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
  if (parts.length === 0 || parts.length > SIZES_MAX) throw bad(text, `it has ${parts.length} entries, expected 1 to ${SIZES_MAX}`);
  return parts.map((part) => {
    const [send, reply = send, ...rest] = part
      .replace(/^\((.*)\)$/, '$1')
      .trim()
      .split(/\s+/);
    if (send === undefined || reply === undefined || rest.length > 0) throw bad(text, `"${part}" is not a size or a pair of sizes`);
    return { send: transfer(text, send), reply: transfer(text, reply) };
  });
}

function transfer(text: string, word: string): TransferSize {
  const match = /^([bi]?)(\d+)([kmg]?)$/i.exec(word);
  const unit = { '': 1, k: 2 ** 10, m: 2 ** 20, g: 2 ** 30 }[(match?.[3] ?? '').toLowerCase()];
  const bytes = Number(match?.[2]) * (unit ?? Number.NaN);
  if (!match || !(bytes <= DATA_BYTES_MAX)) throw bad(text, `"${word}" is not a size from 0 to ${DATA_BYTES_MAX}`);
  if (bytes === 0) return { kind: 'EMPTY', bytes };
  return { kind: match[1]?.toLowerCase() === 'b' ? 'BULK' : 'IOV', bytes };
}

function bad(text: string, why: string): DaosError {
  return new DaosError('INVAL', `message sizes "${text}": ${why}; expected e.g. "0 0,0 b1048578,4096"`);
}
