import { faultRoleCount, faultRolesMissing, faultRolesNeedRam, faultRoleTierCount, faultWalDataNoMeta } from './config_faults.js';

const ROLES = ['wal', 'meta', 'data'] as const;

/** DAOS's rules for `bdev_roles`, in its order, for an engine in which at least one of the block `tiers` has a role. */
export function checkRoles(scmClass: string, tiers: readonly { readonly roles: readonly string[] }[]): void {
  if (scmClass !== 'ram') throw faultRolesNeedRam(scmClass);
  if (tiers.length > ROLES.length) throw faultRoleTierCount();
  if (tiers.some(({ roles }) => roles.length === 0)) throw faultRolesMissing();
  for (const role of ROLES) {
    const count = tiers.filter(({ roles }) => roles.includes(role)).length;
    if (count !== 1) throw faultRoleCount(role, count);
  }
  if (tiers.some(({ roles }) => roles.includes('wal') && roles.includes('data') && !roles.includes('meta'))) throw faultWalDataNoMeta();
}
