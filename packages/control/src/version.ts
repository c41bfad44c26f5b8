import { DAOS_VERSION } from '@daos/common';

export { DAOS_VERSION, buildText, currentBuild, versionLine } from '@daos/common';

/** `<system>-<version>`, as every request names its system. */
export function versionedSystemName(system: string): string {
  return `${system}-${DAOS_VERSION}`;
}
