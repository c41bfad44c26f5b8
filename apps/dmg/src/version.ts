import { statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { DAOS_VERSION, currentBuild, versionLine } from '@daos/common';
import type { VerbContext, VerbResult } from '@daos/control/cli';

/** `dmg version`. */
export async function showVersion(context: VerbContext): Promise<VerbResult> {
  const name = 'DAOS Admin Tool';
  context.io.print(`${versionLine(name)}\n`);
  const built = statSync(fileURLToPath(import.meta.url)).mtime.toISOString();
  return Promise.resolve({ json: { name, version: DAOS_VERSION, release: true, build_time: built, ...currentBuild() } });
}
