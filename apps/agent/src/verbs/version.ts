import { DAOS_VERSION, currentBuild, versionLine } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

/** `daos_agent version`. */
export function showVersion(context: VerbContext): VerbResult {
  const name = 'DAOS Agent';
  context.io.print(`${versionLine(name)}\n`);
  return { json: { name, version: DAOS_VERSION, ...currentBuild() } };
}
