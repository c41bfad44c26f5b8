// Changes a directory of `generateCertificates`. Where a file holds several certificates, the first is in use and all are trusted.
// Every step can be repeated after an interruption.
import { createPrivateKey, randomBytes, type X509Certificate } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { chmod, chown, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { DaosError } from '@daos/common';
import { errorMessage, pemCertificates, readPem, replaceFile, syncFolder } from '@daos/gurt';

import {
  CLIENTS,
  COMPONENTS,
  authorityKeyPath,
  certificatePaths,
  clientCertificateDir,
  generateCertificates,
  type CertificateOptions,
  type Component,
} from './certificates.js';
import { Authority } from './issuing.js';

/** Every host needs the files of one step before any host gets those of the next. */
export const ROTATION_STEPS = ['trust', 'switch', 'retire'] as const;
export type RotationStep = (typeof ROTATION_STEPS)[number];

/** Issues all certificates again for the same keys, so that hosts can receive them in any order. It also works after they have expired. */
export async function renewCertificates(dir: string): Promise<void> {
  if (existsSync(nextDir(dir))) throw new DaosError('BUSY', `a rotation is in progress in ${dir}: run its step "switch" first`);
  const [own, ...others] = certificatesIn(authorityPath(dir));
  const key = read(authorityKeyPath(dir), createPrivateKey);
  if (!own.checkPrivateKey(key)) throw new DaosError('BAD_CERT', `${authorityKeyPath(dir)} is not the key of ${authorityPath(dir)}`);
  const authority = await Authority.load(own.toString(), key);
  const issued = COMPONENTS.map((component) => ({ component, path: certificatePaths(dir, component).cert }))
    .filter(({ path }) => existsSync(path))
    .map(({ component, path }) => ({ component, path, certificates: certificatesIn(path) }));
  const foreign = issued.find(({ certificates: [first] }) => !first.verify(own.publicKey));
  if (foreign) throw new DaosError('BAD_CERT', `${foreign.path} was not issued by ${authorityPath(dir)}; nothing was renewed`);
  await replace(authorityPath(dir), bundle([await authority.lasting(), ...others]));
  for (const { component, certificates } of issued) {
    const [first, ...rest] = certificates;
    await writeCertificate(dir, component, bundle([await authority.renew(first.toString()), ...rest]));
  }
}

/** One step of replacing the authority and all keys. DER_INVAL for a step out of order. */
export async function rotateCertificates(dir: string, step: RotationStep, options: CertificateOptions = {}): Promise<void> {
  const next = nextDir(dir);
  const authorities = certificatesIn(authorityPath(dir));
  const agents = certificatesIn(certificatePaths(dir, 'agent').cert);
  const trust = async (arrange: (present: readonly X509Certificate[], path: (dir: string) => string) => readonly X509Certificate[]) => {
    await replace(authorityPath(dir), bundle(arrange(authorities, authorityPath)));
    await writeCertificate(dir, 'agent', bundle(arrange(agents, (within) => certificatePaths(within, 'agent').cert)));
  };
  switch (step) {
    case 'trust':
      if (!existsSync(next)) await generateNext(next, options);
      return trust((present, path) => [...present, ...certificatesIn(path(next))]);
    case 'switch':
      if (!existsSync(next)) throw new DaosError('INVAL', `no new authority is prepared in ${dir}: the step "trust" comes first`);
      await trust((present, path) => [...certificatesIn(path(next)), ...present]);
      return takeNext(dir, next);
    case 'retire':
      if (existsSync(next)) throw new DaosError('INVAL', `the old authority is still in use in ${dir}: the step "switch" comes first`);
      return trust((present) => present.slice(0, 1));
  }
}

async function generateNext(next: string, options: CertificateOptions): Promise<void> {
  await rm(unfinished(next), { recursive: true, force: true });
  await generateCertificates(unfinished(next), { ...options, name: `DAOS CA ${randomBytes(4).toString('hex')}` });
  await rename(unfinished(next), next);
  await syncFolder(dirname(next));
}

async function takeNext(dir: string, next: string): Promise<void> {
  for (const component of COMPONENTS) {
    const { cert, key } = certificatePaths(next, component);
    await replace(certificatePaths(dir, component).key, read(key, String), statSync(key).mode);
    if (component !== 'agent') await writeCertificate(dir, component, read(cert, String));
  }
  await replace(authorityKeyPath(dir), read(authorityKeyPath(next), String), statSync(authorityKeyPath(next)).mode);
  await rename(next, unfinished(next));
  await rm(unfinished(next), { recursive: true });
}

/** Servers' copies first, for a directory that is in use. */
async function writeCertificate(dir: string, component: Component, pem: string): Promise<void> {
  const clients = clientCertificateDir(dir);
  if (CLIENTS.includes(component) && existsSync(clients)) await replace(join(clients, `${component}.crt`), pem);
  await replace(certificatePaths(dir, component).cert, pem);
}

/** Keeps the owner and the mode of a file that exists. */
async function replace(path: string, text: string, mode = 0o644): Promise<void> {
  const before = statSync(path, { throwIfNoEntry: false });
  await replaceFile(path, text);
  await chmod(path, (before?.mode ?? mode) & 0o777);
  if (before && process.geteuid?.() === 0) await chown(path, before.uid, before.gid);
}

function bundle(certificates: readonly (X509Certificate | string)[]): string {
  return [...new Set(certificates.map(String))].join('');
}

function certificatesIn(path: string): [X509Certificate, ...X509Certificate[]] {
  const [first, ...rest] = read(path, pemCertificates);
  if (!first) throw new DaosError('BAD_CERT', `${path} holds no certificate`);
  return [first, ...rest];
}

function read<T>(path: string, parse: (pem: Buffer) => T): T {
  if (!existsSync(path)) throw new DaosError('NO_CERT', `${path} is missing: --dir must name the directory that "cert generate" created`);
  try {
    return parse(readPem(path));
  } catch (cause) {
    throw new DaosError('BAD_CERT', `cannot read ${path}: ${errorMessage(cause)}`, { cause });
  }
}

function authorityPath(dir: string): string {
  return certificatePaths(dir, 'server').ca_cert;
}

/** Holds the new authority and keys between the steps `trust` and `switch`. */
function nextDir(dir: string): string {
  return join(dirname(authorityKeyPath(dir)), 'next');
}

function unfinished(next: string): string {
  return `${next}.partial`;
}
