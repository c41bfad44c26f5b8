import type { JoinReq } from '@daos/proto/mgmt/svc';

import type { Member } from './member.js';
import type { SystemDb } from './system_db.js';

/** `Member.replacedUuid` after a join. Of several replacements in a row, only the first has displaced any data. */
export function replacedUuidAfter(member: Member, { uuid, hasPools }: JoinReq): string | undefined {
  if (hasPools || uuid === member.replacedUuid) return undefined;
  return member.replacedUuid ?? (uuid.toLowerCase() === member.uuid ? undefined : member.uuid);
}

/** Called before a pool stores anything on these ranks: their former storage would lack it, so it can no longer return. */
export async function confirmReplacements(db: SystemDb, ranks: readonly number[]): Promise<void> {
  for (const rank of ranks) {
    if (db.state.memberByRank(rank)?.replacedUuid !== undefined) await db.updateMember(rank, () => ({ replacedUuid: undefined }));
  }
}
