import { f, messageCodec } from '@daos/cart';
import { DaosError } from '@daos/common';

import type { RaftEntryKind, RaftMessage } from './types.js';

const ENTRY_KINDS: readonly RaftEntryKind[] = ['data', 'debut', 'members'];

const envelope = { from: f.str, to: f.str, term: f.int };
/** Entries travel without their index: they follow `prevIndex`. */
const entry = { term: f.int, kind: f.u32, data: f.bytes };
const base = { index: f.int, term: f.int, members: f.array(f.str) };

/** By kind, in the order of their number on the wire: one byte before the fields. */
const CODECS = {
  vote: messageCodec({ ...envelope, isPre: f.bool, isTransfer: f.bool, lastIndex: f.int, lastTerm: f.int }),
  voteReply: messageCodec({ ...envelope, isPre: f.bool, isGranted: f.bool }),
  append: messageCodec({
    ...envelope,
    prevIndex: f.int,
    prevTerm: f.int,
    commit: f.int,
    stampUs: f.int,
    entries: f.array(f.struct(entry)),
  }),
  appendReply: messageCodec({
    ...envelope,
    isAccepted: f.bool,
    index: f.int,
    hintIndex: f.int,
    hintTerm: f.int,
    stampUs: f.int,
  }),
  snapshot: messageCodec({
    ...envelope,
    part: f.int,
    stampUs: f.int,
    base: f.struct(base),
    data: f.bytes,
    isLast: f.bool,
  }),
  snapshotReply: messageCodec({ ...envelope, part: f.int, stampUs: f.int }),
  timeoutNow: messageCodec(envelope),
  presence: messageCodec({ ...envelope, lastIndex: f.int, lastTerm: f.int, ticket: f.int }),
} as const;
const KINDS = Object.keys(CODECS) as RaftMessage['kind'][];

/** Bytes of a message. */
export function raftMessageEncode(message: RaftMessage): Uint8Array {
  return Buffer.concat([Buffer.of(KINDS.indexOf(message.kind)), encodeFields(message)]);
}

/** Kind of an encoded message; undefined when it is none. */
export function raftMessageKind(bytes: Uint8Array): RaftMessage['kind'] | undefined {
  return KINDS[bytes[0] ?? KINDS.length];
}

/** Inverse of `raftMessageEncode`. Throws DER_PROTO for anything else. What the message holds is its own. */
export function raftMessageDecode(bytes: Uint8Array): RaftMessage {
  const kind = raftMessageKind(bytes);
  const fields = bytes.subarray(1);
  switch (kind) {
    case 'append': {
      const { stampUs, entries, ...rest } = CODECS.append.decode(fields);
      return {
        kind,
        ...rest,
        stampMs: stampUs / 1000,
        entries: entries.map(({ term, kind: number, data }, i) => ({
          index: rest.prevIndex + 1 + i,
          term,
          kind: entryKindOf(number),
          data: Buffer.from(data),
        })),
      };
    }
    case 'appendReply': {
      const { stampUs, ...rest } = CODECS.appendReply.decode(fields);
      return { kind, ...rest, stampMs: stampUs / 1000 };
    }
    case 'snapshot': {
      const { stampUs, base: at, data, isLast, ...rest } = CODECS.snapshot.decode(fields);
      return { kind, ...rest, stampMs: stampUs / 1000, content: { base: at, data: Buffer.from(data), isLast } };
    }
    case 'snapshotReply': {
      const { stampUs, ...rest } = CODECS.snapshotReply.decode(fields);
      return { kind, ...rest, stampMs: stampUs / 1000 };
    }
    case 'vote':
      return { kind, ...CODECS.vote.decode(fields) };
    case 'voteReply':
      return { kind, ...CODECS.voteReply.decode(fields) };
    case 'timeoutNow':
      return { kind, ...CODECS.timeoutNow.decode(fields) };
    case 'presence':
      return { kind, ...CODECS.presence.decode(fields) };
    default:
      throw new DaosError('PROTO', 'unknown Raft message type');
  }
}

function encodeFields(message: RaftMessage): Uint8Array {
  switch (message.kind) {
    case 'append': {
      const entries = message.entries.map(({ term, kind, data }) => ({ term, kind: ENTRY_KINDS.indexOf(kind), data }));
      return CODECS.append.encode({ ...message, stampUs: stampOf(message), entries });
    }
    case 'appendReply':
      return CODECS.appendReply.encode({ ...message, stampUs: stampOf(message) });
    case 'snapshot': {
      const { content } = message;
      if (!content) throw new DaosError('INVAL', 'snapshot chunk has no content');
      return CODECS.snapshot.encode({ ...message, ...content, stampUs: stampOf(message) });
    }
    case 'snapshotReply':
      return CODECS.snapshotReply.encode({ ...message, stampUs: stampOf(message) });
    case 'vote':
      return CODECS.vote.encode(message);
    case 'voteReply':
      return CODECS.voteReply.encode(message);
    case 'timeoutNow':
      return CODECS.timeoutNow.encode(message);
    case 'presence':
      return CODECS.presence.encode(message);
  }
}

/** Rounded down: a lease never begins later than it does. */
function stampOf({ stampMs }: { readonly stampMs: number }): number {
  return Math.floor(stampMs * 1000);
}

/** A moment as it comes back from another replica: in whole microseconds, within which no message gets there and back. */
export function asStampMs(ms: number): number {
  return stampOf({ stampMs: ms }) / 1000;
}

export function entryKindOf(number: number): RaftEntryKind {
  const kind = ENTRY_KINDS[number];
  if (!kind) throw new DaosError('PROTO', `unknown log entry type ${number}`);
  return kind;
}

export function entryKindNumber(kind: RaftEntryKind): number {
  return ENTRY_KINDS.indexOf(kind);
}
