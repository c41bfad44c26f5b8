import { createPrivateKey } from 'node:crypto';
import { hostname } from 'node:os';
import { join } from 'node:path';

import type { Pool } from '@daos/client';
import { daosInitAs } from '@daos/client/internal';
import { isDaosError } from '@daos/common';
import { readPem } from '@daos/gurt';
import { credentialEncode, credentialSign } from '@daos/security/credential';

import type { SystemFolder } from '../folder.js';

/** Principals: `name@`. */
export interface Actor {
  readonly user: string;
  readonly groups: readonly [string, ...string[]];
}

/**
 * Connects to a pool as an account that this host may no longer have, with a credential signed by the system's own agent key. Undefined if
 * the pool refuses that account.
 */
export async function actingAs<T>(
  folder: SystemFolder,
  actor: Actor,
  uuid: string,
  work: (pool: Pool) => Promise<T>,
): Promise<T | undefined> {
  const certificates = folder.ownCertificates;
  const key = certificates === undefined ? undefined : createPrivateKey(readPem(join(certificates, 'agent.key')));
  const sys = { ...actor, group: actor.groups[0], machineName: hostname().split('.')[0] ?? '', securityContext: '' };
  await using daos = await daosInitAs(credentialEncode(credentialSign(sys, key)), folder.runDir);
  const pool = await unlessRefused(daos.poolConnect(uuid, { mode: 'ro' }));
  return pool && (await work(pool));
}

export function unlessRefused<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: unknown) => {
    if (!isDaosError(error, 'NO_PERM')) throw error;
    return undefined;
  });
}
