import { createPrivateKey, type KeyObject, type X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';

import type { ServerCredentials, experimental } from '@grpc/grpc-js';
import { Fault, certificateExpiries, type CertificateExpiry, type ControlLog } from '@daos/control';
import { Reloading, keyModeMax, pemCertificates, readPem } from '@daos/gurt';

import type { TransportSection } from '../config/schema.js';

type Grpc = typeof import('@grpc/grpc-js');

const CERT_MODE_MAX = 0o664;
const GUIDE = "generate certificates with 'daos_server cert generate' and set their paths in transport_config, or set allow_insecure: true";
const RENEW = "renew the certificates with 'daos_server cert renew', and copy them to this host";
const RELOAD_MS = 1000;

type Pems = experimental.CaCertificateUpdate & experimental.IdentityCertificateUpdate;

/**
 * Credentials of the control port: mutual TLS, or none when the configuration allows that. They follow their files until the signal
 * aborts. Faults 901-903.
 */
export function loadServerCredentials(
  grpc: Grpc,
  transport: TransportSection,
  log: Pick<ControlLog, 'error' | 'notice'>,
  signal: AbortSignal,
): ServerCredentials {
  if (transport.allow_insecure) return grpc.ServerCredentials.createInsecure();
  const paths = [transport.ca_cert, transport.cert, transport.key];
  const pems = new Reloading(
    paths,
    () => loadPems(transport),
    (text) => log.error(text),
  );
  requireFolder(transport.client_cert_dir);
  const listeners = new Set<(update: Pems) => void>();
  const reload = pems.follow((update) => {
    log.notice('the certificates were reloaded');
    for (const listener of listeners) listener(update);
  });
  const timer = setInterval(reload, RELOAD_MS).unref();
  signal.addEventListener('abort', () => clearInterval(timer), { once: true });
  const add = (listener: (update: Pems) => void): void => {
    listeners.add(listener);
    // The library is not ready for an update before this call has returned.
    process.nextTick(() => listener(pems.current));
  };
  const remove = (listener: (update: Pems) => void): void => void listeners.delete(listener);
  const provider: experimental.CertificateProvider = {
    addCaCertificateListener: add,
    addIdentityCertificateListener: add,
    removeCaCertificateListener: remove,
    removeIdentityCertificateListener: remove,
  };
  return grpc.experimental.createCertificateProviderServerCredentials(provider, provider, true);
}

/** When the certificates of this server expire, and its copies of those of agents and administrators. */
export function serverCertificates(transport: TransportSection): CertificateExpiry[] {
  if (transport.allow_insecure) return [];
  const copies = ['agent.crt', 'admin.crt'].map((name) => join(transport.client_cert_dir, name));
  return certificateExpiries(transport.cert, [transport.ca_cert, ...copies]);
}

function loadPems(transport: TransportSection): Pems {
  const caCertificate = readChecked(transport.ca_cert, 'cert');
  const certificate = readChecked(transport.cert, 'cert');
  const privateKey = readChecked(transport.key, 'key');
  checkValidity(transport.ca_cert, certificatesOf(transport.ca_cert, caCertificate));
  const [own] = certificatesOf(transport.cert, certificate);
  checkValidity(transport.cert, [own]);
  if (!own.checkPrivateKey(keyOf(transport.key, privateKey))) throw invalid(transport.key, `it is not the key of ${transport.cert}`);
  return { caCertificate, certificate, privateKey };
}

function readChecked(path: string, what: 'cert' | 'key'): Buffer {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (!stat) {
    throw new Fault({
      domain: 'security',
      code: 901,
      description: `certificates are enabled, but ${path} was not found`,
      resolution: GUIDE,
    });
  }
  const mode = stat.mode & 0o777;
  const modeMax = what === 'key' ? keyModeMax(stat.uid) : CERT_MODE_MAX;
  if ((mode & ~modeMax) !== 0) {
    throw new Fault({
      domain: 'security',
      code: 902,
      description: `could not load ${what}: ${path} has insecure permissions 0${mode.toString(8)}`,
      resolution: `change them with chmod 0${modeMax.toString(8)} ${path}`,
    });
  }
  try {
    return readPem(path);
  } catch (cause) {
    throw new Fault(
      {
        domain: 'security',
        code: 902,
        description: `could not read ${path}`,
        resolution: 'check its owner and permissions',
      },
      { cause },
    );
  }
}

function certificatesOf(path: string, pem: Buffer): [X509Certificate, ...X509Certificate[]] {
  try {
    const [first, ...rest] = pemCertificates(pem);
    if (first) return [first, ...rest];
  } catch (cause) {
    throw invalid(path, 'it is not a certificate', cause);
  }
  throw invalid(path, 'it is not a certificate');
}

function keyOf(path: string, pem: Buffer): KeyObject {
  try {
    return createPrivateKey(pem);
  } catch (cause) {
    throw invalid(path, 'it is not a private key', cause);
  }
}

/** One valid certificate is enough. */
function checkValidity(path: string, certificates: readonly [X509Certificate, ...X509Certificate[]]): void {
  const now = Date.now();
  if (certificates.some(({ validFrom, validTo }) => Date.parse(validFrom) <= now && now <= Date.parse(validTo))) return;
  const [{ validFrom, validTo }] = certificates;
  if (now > Date.parse(validTo)) throw invalid(path, `it expired on ${validTo}`, undefined, RENEW);
  throw invalid(path, `it is not valid before ${validFrom}`);
}

function invalid(path: string, why: string, cause?: unknown, resolution = GUIDE): Fault {
  return new Fault({ domain: 'security', code: 903, description: `certificate file ${path} is not valid: ${why}`, resolution }, { cause });
}

function requireFolder(path: string): void {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory()) return;
  throw new Fault({
    domain: 'security',
    code: 901,
    description: `client_cert_dir ${path} is not a directory`,
    resolution: 'set client_cert_dir in transport_config to the directory that contains agent.crt',
  });
}
