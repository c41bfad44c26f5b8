import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';

/** Folder of what dmg itself was told, beside the hosts' own. */
export const DMG_LOG_FOLDER = 'DmgSystemLogs';
/** What servers and agents put into the folder of their host. */
export const HOST_LOG_FOLDERS = {
  config: 'DaosServerConfig',
  systemInfo: 'GenSystemInfo',
  engines: 'EngineLogs',
  control: 'ControlLogs',
  admin: 'AdminLogs',
  serverInfo: 'DmgNodeLogs',
  extra: 'ExtraLogs',
  agentConfig: 'AgentConfig',
  agent: 'AgentLogs',
  agentInfo: 'DaosAgentCmdInfo',
  client: 'ClientLogs',
} as const;

/**
 * Makes `<folder>.tar.gz` of collected logs and removes the folder. Nothing is done when there is none: hosts may share it.
 * Throws, and removes nothing, when it holds anything else.
 */
export async function archiveCollectedLogs(folder: string): Promise<void> {
  if (!existsSync(folder)) return;
  for (const name of await readdir(folder)) {
    if (name === DMG_LOG_FOLDER || (await isHostFolder(join(folder, name)))) continue;
    throw new Error(
      `cannot archive ${folder}, because archiving removes it and it contains "${name}", which log collection did not create; ` +
        'specify a new directory',
    );
  }
  await promisify(execFile)('tar', ['-czf', `${folder}.tar.gz`, '-C', dirname(folder), basename(folder)]);
  await rm(folder, { recursive: true });
}

async function isHostFolder(path: string): Promise<boolean> {
  const known: readonly string[] = Object.values(HOST_LOG_FOLDERS);
  const names = await readdir(path).catch(() => undefined);
  return names !== undefined && names.length > 0 && names.every((name) => known.includes(name));
}
