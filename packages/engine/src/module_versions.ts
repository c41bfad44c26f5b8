import { DaosError } from '@daos/common';

/** Modules have ids below this. */
export const MODULE_IDS_MAX = 64;

/** The protocol of a whole system: which version of each module's RPCs its engines speak with each other. */
export const SYSTEM_PROTOCOL = 1;

interface ModuleVersion {
  readonly id: number;
  readonly version: number;
}

/** DAOS's modules that have RPCs, by name, for each system protocol. */
const VERSIONS: Readonly<Record<number, Readonly<Record<string, ModuleVersion>>>> = {
  [SYSTEM_PROTOCOL]: {
    mgmt: { id: 1, version: 4 },
    pool: { id: 2, version: 7 },
    cont: { id: 3, version: 9 },
    obj: { id: 4, version: 10 },
    rebuild: { id: 5, version: 5 },
    rsvc: { id: 6, version: 5 },
    rdb: { id: 7, version: 5 },
    rdbt: { id: 8, version: 3 },
    security: { id: 9, version: 1 },
    dtx: { id: 10, version: 4 },
    pipeline: { id: 11, version: 1 },
    chk: { id: 12, version: 1 },
  },
};

/**
 * RPC version of a module under a system protocol. DER_PROTO for an unknown protocol, DER_INVAL for an unknown module.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export function moduleVersion(protocol: number, moduleId: number): number {
  const modules = VERSIONS[protocol];
  if (!modules) throw new DaosError('PROTO', `unsupported system protocol ${protocol}; this engine uses ${SYSTEM_PROTOCOL}`);
  const found = Object.values(modules).find(({ id }) => id === moduleId);
  if (!found) throw new DaosError('INVAL', `there is no module with id ${moduleId}`);
  return found.version;
}

/** Throws DER_INVAL when a module claims the name or id of one of DAOS's and is not that, or has another version. */
export function checkModule({ name, id, version }: { readonly name: string; readonly id: number; readonly version: number }): void {
  if (!(Number.isInteger(id) && id >= 0 && id < MODULE_IDS_MAX)) {
    throw new DaosError('INVAL', `module ${name} has invalid id ${id}: must be 0 to ${MODULE_IDS_MAX - 1}`);
  }
  const modules = Object.entries(VERSIONS[SYSTEM_PROTOCOL] ?? {});
  const known = modules.find(([knownName, module]) => knownName === name || module.id === id);
  if (!known) return;
  const [knownName, expected] = known;
  if (knownName === name && expected.id === id && expected.version === version) return;
  throw new DaosError(
    'INVAL',
    `module ${name} has id ${id} and version ${version}; ` + `${knownName} has id ${expected.id} and version ${expected.version}`,
  );
}

/**
 * An engine's version in 32 bits: major, minor, patch and system protocol, 8 bits each.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export function packEngineVersion(major: number, minor: number, patch: number, protocol = SYSTEM_PROTOCOL): number {
  return ((major << 24) | (minor << 16) | (patch << 8) | protocol) >>> 0;
}
