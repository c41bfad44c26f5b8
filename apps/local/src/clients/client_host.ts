import { join } from 'node:path';

import { programScript } from '@daos/common';

import type { SystemFolder } from '../folder.js';
import { ManagedProcess } from '../process.js';

export type CommandLine = [string, ...string[]];

/** Where an agent and its clients run: beside a local system, or on a host that is connected to one. */
export interface ClientHost {
  readonly folder: SystemFolder;
  program(app: string, name: string, ...args: string[]): CommandLine;
}

export function installedProgram(app: string, name: string, ...args: string[]): CommandLine {
  return [process.execPath, programScript(app, name), ...args];
}

export function spawnOn(
  host: ClientHost,
  [app, name, ...args]: readonly [string, string, ...string[]],
  { env = {}, readsOutput = false }: { readonly env?: NodeJS.ProcessEnv; readonly readsOutput?: boolean } = {},
): ManagedProcess {
  const { dir, logDir, runDir } = host.folder;
  const options = { cwd: dir, logFile: join(logDir, `${name}.out`), env: { ...env, DAOS_AGENT_DRPC_DIR: runDir }, readsOutput };
  return ManagedProcess.start(name, host.program(app, name, ...args), { ...options, hasHeartbeat: true });
}
