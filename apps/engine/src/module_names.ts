import { DaosError } from '@daos/common';
import type { ModuleSpecifier } from '@daos/engine';

const LIST_LENGTH_MAX = 64;

/**
 * Modules of this engine in start order, each exported by the file of its name in `modules/`, which every thread loads by
 * itself. `vos`, `rdb` and `rsvc` are libraries here: they are named in DAOS's module lists, and start nothing of their own.
 */
const MODULES: Readonly<Record<string, string | undefined>> = {
  vos: undefined,
  rdb: undefined,
  rsvc: undefined,
  security: undefined,
  mgmt: 'mgmtModule',
  pool: 'poolModule',
  cont: 'contModule',
  dtx: 'dtxModule',
  obj: 'objModule',
  rebuild: 'rebuildModule',
};

const ALIASES: Readonly<Record<string, string>> = {
  object: 'obj',
  po: 'pool',
  co: 'cont',
  container: 'cont',
  management: 'mgmt',
  vos_srv: 'vos',
};

/** Modules of DAOS that this engine does not have yet; a list that names one is refused. */
const NOT_YET = new Set(['pipeline']);

export const MODULES_DEFAULT = 'vos,rdb,rsvc,security,mgmt,dtx,pool,cont,obj,rebuild';

/** Where the modules of a `-m` list are found, in the order in which they must start. Throws DER_INVAL or DER_NOSYS. */
export function moduleSpecifiers(list: string): ModuleSpecifier[] {
  if (list.length > LIST_LENGTH_MAX) {
    throw new DaosError('INVAL', `the module list is too long: ${list.length} characters (maximum ${LIST_LENGTH_MAX})`);
  }
  const wanted = new Set(list.split(',').map((name) => ALIASES[name.trim()] ?? name.trim()));
  for (const name of wanted) {
    if (name === 'chk') throw new DaosError('INVAL', 'module "chk" is loaded only in check mode (-C)');
    if (NOT_YET.has(name)) throw new DaosError('NOSYS', `module "${name}" is not supported in this release`);
    if (!(name in MODULES)) throw new DaosError('INVAL', `unknown module "${name}"`);
  }
  return Object.entries(MODULES).flatMap(([name, exportName]) =>
    exportName !== undefined && wanted.has(name) ? [specifier(name, exportName)] : [],
  );
}

/** The modules of check mode, in which no pool is served. */
export function checkModeSpecifiers(): ModuleSpecifier[] {
  return [specifier('chk', 'mgmtCheckModeModule'), specifier('chk', 'checkModule')];
}

function specifier(name: string, exportName: string): ModuleSpecifier {
  return { url: new URL(`./modules/${name}.js`, import.meta.url).href, exportName };
}
