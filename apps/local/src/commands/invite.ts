import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename } from 'node:path';

import { daosInit } from '@daos/client';
import { principalIsValid } from '@daos/common';
import { ControlClient, loadControlConfig, poolGetAcl, poolUpdateAcl, type ControlConfig } from '@daos/control';
import { shellWord } from '@daos/gurt/internal';

import { certificatesExpiry } from '../access/certificates.js';
import { formatInvitation } from '../access/invitation.js';
import { CONTAINER_LABEL, POOL_LABEL } from '../local_system.js';
import { runningSystem, type DirFlags } from './manage.js';

/** `daos_local invite`. */
export async function runInvite(file: string, { dir, user }: DirFlags & { readonly user?: string }): Promise<void> {
  if (user !== undefined && !(/^[a-z_][\w.-]*$/i.test(user) && !/^(OWNER|GROUP|EVERYONE)$/.test(user) && principalIsValid(`${user}@`))) {
    throw new Error(`--user ${JSON.stringify(user)}: expected the name of an account on the other host`);
  }
  const { folder, status } = await runningSystem(dir);
  const certificates = folder.ownCertificates;
  if (status.addresses.network === undefined || certificates === undefined) {
    throw new Error('the system listens on loopback only: restart it with --listen ADDRESS');
  }
  if (existsSync(file)) throw new Error(`${file} exists: remove it, or choose another name`);
  const config = await loadControlConfig(folder.controlConfig);
  if (user !== undefined) await admit(config, folder.runDir, `${user}@`);
  await writeFile(file, formatInvitation(certificates, config.hostlist, config.port), { mode: 0o600, flag: 'wx' });
  process.stdout.write(
    `Wrote ${file}, valid until ${certificatesExpiry(certificates).toISOString().slice(0, 10)}. Keep it secret: its holder can act as any user.\n` +
      `Copy it to the other host, and run there: daos_local connect ${shellWord(basename(file))} --mount DIRECTORY\n`,
  );
}

/** An entry that the user has in the pool stays, because it may grant more. */
async function admit(config: ControlConfig, agentDir: string, principal: string): Promise<void> {
  const entry = `A::${principal}:`;
  await using daos = await daosInit({ agentDir });
  await using container = await (await daos.poolConnect(POOL_LABEL)).contOpen(CONTAINER_LABEL, { mode: 'rw' });
  const held = (await container.getAcl()).entries.find((each) => each.startsWith(entry))?.slice(entry.length) ?? '';
  await container.updateAcl([entry + [...new Set(`${held}rwt`)].join('')]);
  using client = new ControlClient(config);
  const { entries } = await poolGetAcl(client, POOL_LABEL);
  if (!entries.some((each) => each.startsWith(entry))) await poolUpdateAcl(client, POOL_LABEL, [`${entry}rc`]);
}
