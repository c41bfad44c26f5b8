import { statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { DAOS_VERSION, currentBuild, versionLine } from '@daos/common';
import type { VerbContext, VerbResult } from '@daos/control/cli';

/** Version of DAOS's client interface that the library follows. */
const LIBRARY_VERSION = '2.8.0';

/** `daos version`. */
export async function showVersion(context: VerbContext): Promise<VerbResult> {
  const name = 'DAOS CLI';
  context.io.print(`${versionLine(name, `, libdaos v${LIBRARY_VERSION}`)}\n`);
  const built = statSync(fileURLToPath(import.meta.url)).mtime.toISOString();
  return Promise.resolve({ json: { name, version: DAOS_VERSION, release: true, build_time: built, ...currentBuild() } });
}
