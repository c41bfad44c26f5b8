import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { isIPv4 } from 'node:net';
import { basename } from 'node:path';

import { daosInit } from '@daos/client';
import { orAsLocalOwner } from '@daos/client/internal';
import { principalIsValid } from '@daos/common';
import { ControlClient, loadControlConfig, poolGetAcl, poolUpdateAcl, type ControlConfig } from '@daos/control';
import { shellWord } from '@daos/gurt/internal';

import { certificatesExpiry } from '../access/certificates.js';
import { formatInvitation } from '../access/invitation.js';
import { CONTAINER_LABEL, POOL_LABEL } from '../local_system.js';
import { hasDisks } from '../disks/record.js';
import { runningSystem, type DirFlags } from './manage.js';

/** Its last label is no number, which resolvers would take for part of an address. */
const HOST_NAME = /^(?=.{1,253}$)(\w[\w-]*\.)*(?!\d+\.?$)\w[\w-]*\.?$/;

interface InviteFlags extends DirFlags {
  readonly user?: string;
  readonly host?: string;
}

/** `daos_local invite`. */
export async function runInvite(file: string, { dir, user, host }: InviteFlags): Promise<void> {
  if (user !== undefined && !(/^\w[\w.-]*$/.test(user) && !/^(OWNER|GROUP|EVERYONE)$/.test(user) && principalIsValid(`${user}@`))) {
    throw new Error(`--user ${JSON.stringify(user)}: expected the name of an account on the other host`);
  }
  if (host !== undefined && !isIPv4(host) && !HOST_NAME.test(host)) {
    throw new Error(`--host ${JSON.stringify(host)}: expected a host name or an IPv4 address, without a port`);
  }
  const { folder, status } = await runningSystem(dir);
  const certificates = folder.ownCertificates;
  if ((status.addresses.network ?? status.network_problem) === undefined || certificates === undefined) {
    throw new Error('the system listens on loopback only: restart it with --listen ADDRESS');
  }
  const name = host ?? status.addresses.network;
  if (name === undefined) throw new Error(`the system has no address yet (${status.network_problem}): add --host NAME`);
  if (existsSync(file)) throw new Error(`${file} exists: remove it, or choose another name`);
  const config = await loadControlConfig(folder.controlConfig);
  if (user !== undefined) await admit(config, folder.runDir, `${user}@`);
  const hosts = hasDisks(folder.dir)
    ? folder.readPlan().map(({ port }) => `${name}:${port}`)
    : config.hostlist.map((each) => each.replace(/^[^:]+/, name));
  await writeFile(file, formatInvitation(certificates, hosts, config.port), { mode: 0o600, flag: 'wx' });
  process.stdout.write(
    `Wrote ${file}, valid until ${certificatesExpiry(certificates).toISOString().slice(0, 10)}. Keep it secret: its holder can act as any user.\n` +
      `Copy it to the other host, and run there: daos_local connect ${shellWord(basename(file))} --mount DIRECTORY\n`,
  );
}

/** An entry that the user has in the pool stays, because it may grant more. */
async function admit(config: ControlConfig, agentDir: string, principal: string): Promise<void> {
  const entry = `A::${principal}:`;
  await using daos = await daosInit({ agentDir });
  const pool = await orAsLocalOwner(daos, () => daos.poolConnect(POOL_LABEL));
  await using container = await pool.contOpen(CONTAINER_LABEL, { mode: 'rw' });
  const held = (await container.getAcl()).entries.find((each) => each.startsWith(entry))?.slice(entry.length) ?? '';
  await container.updateAcl([entry + [...new Set(`${held}rwt`)].join('')]);
  using client = new ControlClient(config);
  const { entries } = await poolGetAcl(client, POOL_LABEL);
  if (!entries.some((each) => each.startsWith(entry))) await poolUpdateAcl(client, POOL_LABEL, [`${entry}rc`]);
}
