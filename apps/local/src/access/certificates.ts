import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { chmod, open, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { errorMessage, syncFolder } from '@daos/gurt';

/** Longer keys would add seconds to the first start. */
const KEY_BITS = 2048;
/** Of three years. It is also the least that an invitation lasts. */
const REMAINING_MS_MIN = 2 * 365 * 24 * 3600 * 1000;
/** The clients' key only opens connections. The owner's group has access to the pool, and needs it. */
const KEY_MODES = { server: 0o400, agent: 0o400, admin: 0o400, client: 0o440 };

/** Generates the certificates of a system unless it has them. They appear all at once, and are durable. */
export async function ensureCertificates(dir: string): Promise<void> {
  if (!existsSync(dir)) {
    await generate(dir).catch((cause: unknown) => {
      throw new Error(`cannot generate the certificates in ${dir}: ${errorMessage(cause)}`, { cause });
    });
  }
  try {
    // A copy or a container runtime may have changed them.
    for (const [component, mode] of Object.entries(KEY_MODES)) await chmod(join(dir, `${component}.key`), mode);
    certificatesExpiry(dir);
  } catch (cause) {
    const remedy = 'Remove that directory: the next start generates new ones, and other hosts then need a new invitation';
    throw new Error(`cannot use the certificates in ${dir}: ${errorMessage(cause)}. ${remedy}`, { cause });
  }
}

/** Running processes take up renewed certificates by themselves. */
export async function renewAgedCertificates(dir: string): Promise<void> {
  if (certificatesExpiry(dir).getTime() - Date.now() > REMAINING_MS_MIN) return;
  await (await import('@daos/security/renewal')).renewCertificates(dir);
}

export function certificatesExpiry(dir: string): Date {
  const certificates = Object.keys(KEY_MODES).map((component) => new X509Certificate(readFileSync(join(dir, `${component}.crt`))));
  return new Date(Math.min(...certificates.map(({ validTo }) => Date.parse(validTo))));
}

async function generate(dir: string): Promise<void> {
  const partial = `${dir}.partial`;
  await rm(partial, { recursive: true, force: true });
  await (await import('@daos/security/certificates')).generateCertificates(partial, { keyBits: KEY_BITS });
  for (const name of [...readdirSync(partial, { recursive: true, encoding: 'utf8' }), '.']) {
    await using file = await open(join(partial, name));
    await file.sync();
  }
  await rename(partial, dir);
  await syncFolder(dirname(dir));
}
