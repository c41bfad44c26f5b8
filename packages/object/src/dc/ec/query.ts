import { QueryFlag, type Epoch, type Recx } from '@daos/common';

import type { ReplicaRoute } from '../replicas.js';
import type { DcObject } from '../object.js';
import type { ObjQueryKeys, ObjQueryResult } from '../query_group.js';
import type { ObjOptions } from '../retry.js';
import type { Erasure } from './erasure.js';
import { askKeyHolders, askMembers } from './members.js';

/** What a shard has found; its extents are in its own indices, those of a shard of parity in indices of users. */
export type AskQuery = (route: ReplicaRoute) => Promise<ObjQueryResult & { readonly found: boolean }>;

interface Candidate extends ObjQueryResult {
  readonly found: boolean;
  /** Of the dkey that was found. */
  readonly cell: number;
}

/** Queries one group, each of whose members has some dkeys, and some cells of their arrays. */
export async function queryCells(
  obj: DcObject,
  erasure: Erasure,
  group: number,
  flags: number,
  keys: ObjQueryKeys,
  options: ObjOptions,
  ask: AskQuery,
  /** The only dkey that matters. */
  dkey = flags !== 0 && (flags & QueryFlag.DKEY) === 0 ? keys.dkey : undefined,
): Promise<ObjQueryResult> {
  const answers: Candidate[] = dkey
    ? [...(await askKeyHolders(obj, erasure, dkey, options, async (route, cell) => ({ ...(await ask(route)), cell })))]
    : (await askMembers(obj, erasure, group, options, ask)).map(({ member, answer }) => ({
        ...answer,
        cell: answer.dkey ? erasure.cellAt(answer.dkey, member) : 0,
      }));
  const isMax = (flags & QueryFlag.MAX) !== 0;
  let maxEpoch: Epoch = 0n;
  let best: Candidate | undefined;
  for (const answer of answers) {
    if (answer.maxEpoch > maxEpoch) maxEpoch = answer.maxEpoch;
    if (!answer.found) continue;
    const candidate = seenByUsers(erasure, answer, isMax);
    if (!best || order(erasure, candidate, best, isMax) > 0) best = candidate;
  }
  return { dkey: best?.dkey, akey: best?.akey, recx: best?.recx, maxEpoch };
}

function seenByUsers(erasure: Erasure, candidate: Candidate, isMax: boolean): Candidate {
  const { recx, cell } = candidate;
  if (!recx || erasure.parityCells.includes(cell)) return candidate;
  // only one end of it counts
  const end = isMax ? { idx: recx.idx + recx.nr - 1n, nr: 1n } : { idx: recx.idx, nr: 1n };
  const [seen] = erasure.stripes.seenAs(cell, end);
  return { ...candidate, recx: seen as Recx };
}

/** Above 0 when `a` is nearer to the end that is asked for. Of one dkey a shard of parity knows all. */
function order(erasure: Erasure, a: Candidate, b: Candidate, isMax: boolean): number {
  const towards = (x: bigint, y: bigint): number => (x === y ? 0 : x > y === isMax ? 1 : -1);
  const isWhole = ({ cell }: Candidate): bigint => (erasure.parityCells.includes(cell) === isMax ? 1n : 0n);
  const edge = ({ recx }: Candidate): bigint => (recx ? (isMax ? recx.idx + recx.nr : recx.idx) : 0n);
  return (
    towards(integerKey(a.dkey), integerKey(b.dkey)) ||
    towards(isWhole(a), isWhole(b)) ||
    towards(integerKey(a.akey), integerKey(b.akey)) ||
    towards(edge(a), edge(b))
  );
}

function integerKey(key: Uint8Array | undefined): bigint {
  return key?.length === 8 ? Buffer.from(key).readBigUInt64LE() : 0n;
}
