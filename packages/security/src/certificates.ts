import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { DaosError } from '@daos/common';

import { Authority } from './issuing.js';

const KEY_BITS = 3072;
const KEY_MODE = 0o400;
const CERT_MODE = 0o644;
const SECRET_DIR_MODE = 0o700;
const DIR_MODE = 0o755;

/** The programs that hold a certificate; servers look at its common name. */
export type Component = 'server' | 'agent' | 'admin' | 'client';

/** A client's is for the fabric only: no server lets it call anything. */
export const COMPONENTS: readonly Component[] = ['server', 'agent', 'admin', 'client'];
/** Whose certificates a server keeps to prove what they sign. */
export const CLIENTS: readonly Component[] = ['agent', 'admin'];

/** Files of one component, as `transport_config` names them. */
export interface CertificatePaths {
  readonly ca_cert: string;
  readonly cert: string;
  readonly key: string;
}

/** Where `generateCertificates` puts what belongs to a component. */
export function certificatePaths(dir: string, component: Component): CertificatePaths {
  return { ca_cert: join(dir, 'daosCA.crt'), cert: join(dir, `${component}.crt`), key: join(dir, `${component}.key`) };
}

/** Folder of the clients' certificates (`client_cert_dir` of the server's configuration). */
export function clientCertificateDir(dir: string): string {
  return join(dir, 'clients');
}

export function authorityKeyPath(dir: string): string {
  return join(dir, 'private', 'daosCA.key');
}

export interface CertificateOptions {
  /** Default 3072, as in DAOS. Shorter keys are made several times as fast, which tests like. */
  readonly keyBits?: number;
  /** The authority's common name. Authorities that are trusted together need different ones. */
  readonly name?: string;
}

/**
 * Makes a certificate authority and certificates of server, agent, administrator and clients: `daosCA.crt`, `<component>.crt`,
 * `<component>.key` (mode 0400), `clients/`, and the authority's key in `private/`. Throws DER_EXIST when the folder holds an authority
 * already.
 */
export async function generateCertificates(dir: string, { keyBits = KEY_BITS, name = 'DAOS CA' }: CertificateOptions = {}): Promise<void> {
  await mkdir(dir, { recursive: true, mode: DIR_MODE });
  const authority = await Authority.create(name, keyBits);
  const own = await authority.identity();
  await mkdir(dirname(authorityKeyPath(dir)), { recursive: true, mode: SECRET_DIR_MODE });
  await mkdir(clientCertificateDir(dir), { recursive: true, mode: DIR_MODE });
  await writeNew(join(dir, 'daosCA.crt'), own.cert, CERT_MODE);
  await writeNew(authorityKeyPath(dir), own.key, KEY_MODE);
  for (const component of COMPONENTS) {
    const { cert, key } = await authority.issue(component, component === 'server', keyBits);
    const paths = certificatePaths(dir, component);
    await writeNew(paths.cert, cert, CERT_MODE);
    await writeNew(paths.key, key, KEY_MODE);
    if (CLIENTS.includes(component)) await writeNew(join(clientCertificateDir(dir), `${component}.crt`), cert, CERT_MODE);
  }
}

async function writeNew(path: string, text: string, mode: number): Promise<void> {
  await writeFile(path, text, { mode, flag: 'wx' }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error;
    throw new DaosError('EXIST', `${path} already exists; certificates are not overwritten`, { cause: error });
  });
}
