import { mkdirSync } from 'node:fs';
import { access, constants } from 'node:fs/promises';
import { join, resolve } from 'node:path';

import { isDaosError, pause } from '@daos/common';
import { errorMessage } from '@daos/gurt';

import { readInvitation } from '../access/invitation.js';
import { ownAccount } from '../account/account.js';
import { LocalAgent } from '../clients/agent.js';
import { installedProgram } from '../clients/client_host.js';
import { probePool } from '../clients/probes.js';
import { SystemFolder } from '../folder.js';
import { FolderLock } from '../folder_lock.js';
import { CONTAINER_LABEL, POOL_LABEL } from '../local_system.js';
import { writeState } from '../state_file.js';
import type { DirFlags } from './manage.js';
import { checkMountFlags, type MountFlags } from './options.js';
import { Service, printStep } from './service.js';
import { writeEnvironment } from './shell.js';

const RETRY_MS = 3000;

/** `daos_local connect`: an agent and a mount for a system on another host. */
export async function runConnect(file: string, flags: DirFlags & MountFlags): Promise<void> {
  checkMountFlags(flags);
  const { hosts, port, files } = readInvitation(file);
  const certificates = resolve(flags.dir, 'invitation');
  const folder = new SystemFolder(flags.dir, { certificates });
  if (folder.exists) throw new Error(`${folder.dir} holds a system of its own: choose another directory with --dir`);
  const [service, socketDir, host] = [new Service(), folder.prepare(), { folder, program: installedProgram }];
  const lock = await FolderLock.take(socketDir, folder.dir, service.onRequest);
  const server = hosts.map((each) => (each.includes(':') ? each : `${each}:${port}`)).join(', ');

  const start = async (): Promise<string> => {
    mkdirSync(certificates, { recursive: true, mode: 0o700 });
    for (const [name, pem] of Object.entries(files)) await writeState(join(certificates, name), pem, 0o400);
    await folder.writeAgentConfig(hosts, port, socketDir);
    printStep(`connecting to ${server}`);
    const agent = new LocalAgent(host);
    await agent.untilReady(service.signal);
    service.add(agent);
    await Promise.race([awaitServer(folder, server, service.signal), service.interrupted]);
    service.signal.throwIfAborted();
    await service.mount(host, flags);
    if (flags.mount !== undefined) await access(flags.mount, constants.W_OK).catch(adviseOwnDirectory);
    return `DAOS client ready: pool ${POOL_LABEL} at ${server}\n${await writeEnvironment(folder, { hasS3: false })}\nCtrl-C stops it.\n`;
  };
  await service.run(start).finally(() => lock.release());
}

/** Waits as long as it takes, as a hard NFS mount does. Throws what waiting cannot cure. */
async function awaitServer(folder: SystemFolder, server: string, signal: AbortSignal): Promise<void> {
  for (let reported: string | undefined; !signal.aborted;) {
    try {
      return await probePool(folder.runDir, signal);
    } catch (cause) {
      const { user } = await ownAccount();
      if (isDaosError(cause, 'NO_PERM'))
        throw new Error(`user ${user} has no access: run "daos_local invite FILE --user ${user}" on the server`, { cause });
      if (isDaosError(cause, 'BAD_CERT', 'CONTROL_INCOMPAT'))
        throw new Error(`cannot use the system at ${server}: check that the invitation is current (${errorMessage(cause)})`, { cause });
      const remedy = 'check that it runs with --listen at that address, and that no firewall blocks its ports';
      const kind = isDaosError(cause) ? cause.der : '';
      if (kind !== reported && !signal.aborted) printStep(`waiting for the system at ${server}: ${remedy} (${errorMessage(cause)})`);
      reported = kind;
    }
    await pause(RETRY_MS, signal);
  }
}

async function adviseOwnDirectory(): Promise<void> {
  const command = `daos filesystem mkdir daos://${POOL_LABEL}/${CONTAINER_LABEL}/${(await ownAccount()).user}`;
  printStep(`its root belongs to another user ID; for a directory that you can write to, run: ${command}`);
}
