// The pool of a second user, whose containers differ in their redundancy.
import { filesIn, type ModelFile } from '../model/files.js';
import type { Configuration } from '../plan.js';
import type { Programs } from './programs.js';

export const SECOND_POOL = 'annex';
/** Its container without redundancy. */
export const PLAIN = 'plain';
const TENANT = { name: 'nobody', id: '65534' };
/** The capability lets the user load programs from a private checkout. */
const CAPABILITY = '+dac_read_search';
export const AS_TENANT: readonly string[] = [
  ...['setpriv', '--reuid', TENANT.id, '--regid', TENANT.id, '--clear-groups'],
  ...['--inh-caps', CAPABILITY, '--ambient-caps', CAPABILITY],
];
/** Of one target. */
const POOL_MIB = { metadata: 48, data: 200 };
const OPTIONS: Readonly<Record<string, string>> = {
  [PLAIN]: '--properties=rd_lvl:rank,rd_fac:0 --chunk-size=64KiB',
  mirrored: '--properties=rd_lvl:rank,rd_fac:1 --file-oclass=RP_2GX --chunk-size=64KiB',
  coded: '--properties=rd_lvl:rank,rd_fac:1,ec_cell_sz:32KiB --file-oclass=EC_2P1GX --chunk-size=128KiB',
};

export function poolsOf({ hasSecondPool }: Configuration): string[] {
  return hasSecondPool ? ['tank', SECOND_POOL] : ['tank'];
}

export function tenantContainersOf({ hasSecondPool, ranks, targets }: Configuration): string[] {
  if (!hasSecondPool) return [];
  // A new erasure-coded file needs three targets in service, also while a rank is excluded.
  return [PLAIN, ...(ranks > 1 ? ['mirrored'] : []), ...((ranks - 1) * targets >= 3 ? ['coded'] : [])];
}

export function tenantFilesOf(configuration: Configuration): ModelFile[] {
  return tenantContainersOf(configuration).flatMap(filesIn);
}

export function runAsTenant(programs: Programs, line: string): Promise<Buffer> {
  return programs.run([...AS_TENANT, ...line.split(' ')]);
}

export async function createSecondPool(programs: Programs, configuration: Configuration): Promise<void> {
  const { targets } = configuration;
  const sizes = `--scm-size=${targets * POOL_MIB.metadata}MiB --nvme-size=${targets * POOL_MIB.data}MiB`;
  await programs.run(`dmg pool create ${SECOND_POOL} ${sizes} --user=${TENANT.name}@`);
  for (const label of tenantContainersOf(configuration)) await createTenantContainer(programs, label);
}

export async function createTenantContainer(programs: Programs, label: string): Promise<void> {
  await runAsTenant(programs, `daos container create ${SECOND_POOL} ${label} --type=POSIX ${OPTIONS[label]}`);
}
