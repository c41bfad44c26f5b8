import { DaosError } from '@daos/common';

/** Says that there is no rank, where a number is wanted. */
export const NO_RANK = 0xffff_ffff;
export const GROUP_ID_MAX = 63;
export const GROUP_ID_DEFAULT = 'crt_default_group';

/** Throws DER_INVAL unless `id` names a group: 1 to 63 printable ASCII characters, no quote, backslash, semicolon. */
export function checkGroupId(id: string): void {
  if (id.length <= GROUP_ID_MAX && /^[ !#-&(-:<-[\]-~]+$/.test(id)) return;
  throw new DaosError(
    'INVAL',
    `invalid group name "${id}": must be 1 to ${GROUP_ID_MAX} printable ASCII characters without quotes, \\ and ;`,
  );
}

/** Throws DER_INVAL unless `rank` is a number that a member can have. `subject` starts the message. */
export function checkRank(rank: number, subject: string): void {
  if (Number.isInteger(rank) && rank >= 0 && rank < NO_RANK) return;
  throw new DaosError('INVAL', `${subject}: ${rank} is not a valid rank`);
}

/** Throws DER_INVAL unless `version` is a version that a group can have. */
export function checkVersion(version: number, subject: string): void {
  if (Number.isInteger(version) && version >= 0 && version <= 0xffff_ffff) return;
  throw new DaosError('INVAL', `${subject}: ${version} is not a valid group version`);
}
