// What a user needs in another shell.
import { existsSync } from 'node:fs';
import { basename, join, relative } from 'node:path';

import { commandDirectory } from '@daos/common';
import { errorMessage } from '@daos/gurt';
import { shellExports, shellWord } from '@daos/gurt/internal';

import type { SystemFolder } from '../folder.js';
import { CONTAINER_LABEL, POOL_LABEL } from '../local_system.js';
import { readState, writeState } from '../state_file.js';

/** Writes the file that `daos_local env` prints, and returns the line that tells of it. */
export async function writeEnvironment(folder: SystemFolder, { hasS3 }: { readonly hasS3: boolean }): Promise<string> {
  const library = join(commandDirectory(), '../daos.tgz');
  const variables = {
    DAOS_LOCAL_DIR: folder.dir,
    DAOS_AGENT_DRPC_DIR: folder.runDir,
    ...(existsSync(library) && { DAOS_NPM_PACKAGE: library }),
  };
  const text = `export PATH=${shellWord(commandDirectory())}:"$PATH"\n${shellExports(variables)}${hasS3 ? readState(folder.s3Env) : ''}`;
  return writeState(folder.env, text).then(
    () => `To put the programs on your path, run: . ${shortPath(folder.env)}`,
    (error: unknown) => `WARNING: ${folder.env} was not written: ${errorMessage(error)}`,
  );
}

/** They name the programs by their paths: `npx` would ask the npm registry for programs of these names, which are not ours. */
export function firstCommands(folder: SystemFolder): string[] {
  const [dmg, daos] = ['dmg', 'daos'].map((name) => shortPath(join(commandDirectory(), name)));
  const isDefault = relative(process.cwd(), folder.dir) === '.daos';
  const dmgOption = isDefault ? '' : ` -o ${shellWord(folder.controlConfig)}`;
  const agentEnv = isDefault ? '' : `DAOS_AGENT_DRPC_DIR=${shellWord(folder.runDir)} `;
  const sample = existsSync('docs') ? 'docs' : folder.logDir;
  return [
    `${dmg}${dmgOption} pool query ${POOL_LABEL}`,
    `${agentEnv}${daos} filesystem copy --src ${shellWord(sample)} --dst daos://${POOL_LABEL}/${CONTAINER_LABEL}/${basename(sample)}`,
    `${agentEnv}${daos} container query ${POOL_LABEL} ${CONTAINER_LABEL}`,
  ];
}

function shortPath(path: string): string {
  const below = relative(process.cwd(), path);
  if (below.startsWith('..')) return shellWord(path);
  return shellWord(below.includes('/') ? below : `./${below}`);
}
