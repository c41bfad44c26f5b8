import { DaosError } from '@daos/common';
import type { DtxParticipant } from '@daos/dtx/ds';

import { TX_TARGETS_MAX } from '../rpc.js';

/** The targets of a modification, as its request names them. */
export interface ParticipantList {
  /** Each once, the leader first. */
  readonly participants: readonly DtxParticipant[];
  /** Shards of the object that this target holds. */
  readonly shards: readonly number[];
}

interface Known extends ParticipantList {
  readonly words: readonly number[];
}

/** Lists of so many groups are remembered. */
const KNOWN_MAX = 4096;
/** Of one rank. */
const TARGETS_MAX = 1 << 16;

/** Reads lists of participants. Those of a group come again and again: they are one object then, and read once. */
export class ParticipantLists {
  private readonly known = new Map<number, Known>();

  constructor(private readonly self: { readonly engine: { readonly rank: number }; readonly target: number }) {}

  /** `words`: triples (rank, target, shard). Throws DER_PROTO without any, DER_INVAL when there are too many. */
  of(words: readonly number[]): ParticipantList {
    let hash = words.length;
    for (let i = 0; i < words.length; i++) hash = (Math.imul(hash, 31) + (words[i] as number)) | 0;
    const known = this.known.get(hash);
    if (known && isSame(known.words, words)) return known;
    const list = { words, ...this.read(words) };
    if (this.known.size >= KNOWN_MAX) this.known.clear();
    this.known.set(hash, list);
    return list;
  }

  private read(words: readonly number[]): ParticipantList {
    if (words.length > 3 * TX_TARGETS_MAX) {
      throw new DaosError(
        'INVAL',
        `a transaction can have at most ${TX_TARGETS_MAX} targets, not ${Math.ceil(words.length / 3)}: split it`,
      );
    }
    if (words.length === 0 || words.length % 3 !== 0) throw unnamed();
    const participants = new Map<number, DtxParticipant>();
    const shards: number[] = [];
    for (let i = 0; i < words.length; i += 3) {
      const [rank, target, shard] = [words[i] as number, words[i + 1] as number, words[i + 2] as number];
      const name = rank * TARGETS_MAX + target;
      if (!participants.has(name)) participants.set(name, { rank, target, shard });
      if (rank === this.self.engine.rank && target === this.self.target) shards.push(shard);
    }
    return { participants: [...participants.values()], shards };
  }
}

export function unnamed(): DaosError {
  return new DaosError('PROTO', 'a modification must list its targets, with the leader first');
}

function isSame(a: readonly number[], b: readonly number[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
