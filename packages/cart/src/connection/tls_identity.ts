import { statSync } from 'node:fs';
import { connect, createSecureContext, createServer, TLSSocket, type SecureContextOptions, type Server } from 'node:tls';
import type { Socket } from 'node:net';

import { DaosError } from '@daos/common';
import { Reloading, readPem } from '@daos/gurt';

import type { Address } from './address.js';
import { HELLO_TIMEOUT_MS } from '../limits.js';

/** Files (PEM) by which one end of a connection proves who it is, and the authority that it believes. */
export interface TlsFiles {
  readonly caCert: string;
  readonly cert: string;
  readonly key: string;
}

/** Common name of the certificates of engines. */
const SERVER = 'server';
/** A key may be read by its owner (and group) only. */
const KEY_MODE_MAX = 0o440;
const VARIABLES = { caCert: 'D_TLS_CA_CERT', cert: 'D_TLS_CERT', key: 'D_TLS_KEY' } as const;

/** The files that the environment names; undefined when it names none. Throws DER_INVAL when it names some of them. */
export function tlsFilesOf(env: NodeJS.ProcessEnv): TlsFiles | undefined {
  const { caCert, cert, key } = VARIABLES;
  const files = { caCert: env[caCert] ?? '', cert: env[cert] ?? '', key: env[key] ?? '' };
  if (files.caCert && files.cert && files.key) return files;
  if (!files.caCert && !files.cert && !files.key) return undefined;
  throw new DaosError('INVAL', `connections with certificates need all of ${Object.values(VARIABLES).join(', ')}`);
}

/** What a context shows to its peers and expects of them: certificates of one authority, that of an engine saying "server". New connections use the files as they are then. */
export class TlsIdentity {
  private constructor(private readonly pems: Reloading<SecureContextOptions>) {}

  /** Throws DER_INVAL for a file that cannot be used, DER_NO_PERM for a key that others may read. */
  static load(files: TlsFiles): TlsIdentity {
    return new TlsIdentity(new Reloading([files.caCert, files.cert, files.key], () => loadPems(files)));
  }

  /** Connects to an engine; the socket emits `secureConnect` when it has proven to be one. */
  connect(address: Address): TLSSocket {
    return connect({
      ...this.pems.current,
      ...address,
      // engines are known by their certificate, wherever they run
      checkServerIdentity: (_host, { subject }) =>
        subject.CN === SERVER ? undefined : new Error(`its certificate is for "${String(subject.CN)}", not for "${SERVER}"`),
    });
  }

  /** A server of those that the authority knows. `refuse` is told of the others. */
  createServer(accept: (socket: Socket) => void, refuse: (error: Error, socket: Socket) => void): Server {
    const options = { ...this.pems.current, requestCert: true, rejectUnauthorized: true, handshakeTimeout: HELLO_TIMEOUT_MS };
    const server = createServer(options, accept).on('tlsClientError', refuse);
    const reload = this.pems.follow((pems) => server.setSecureContext(pems));
    return server.prependListener('connection', reload);
  }
}

/** Whom the certificate of a peer names: `server`, `agent`, `admin`; undefined on a connection without certificates. */
export function componentOf(socket: Socket): string | undefined {
  if (!(socket instanceof TLSSocket)) return undefined;
  const name = socket.getPeerCertificate().subject.CN as string | string[] | undefined;
  return typeof name === 'string' ? name : '';
}

/** True when who is called so may speak for a rank. */
export function isEngine(component: string | undefined): boolean {
  return component === undefined || component === SERVER;
}

function loadPems({ caCert, cert, key }: TlsFiles): SecureContextOptions {
  const mode = read(key, (path) => statSync(path).mode & 0o777);
  if ((mode & ~KEY_MODE_MAX) !== 0) {
    throw new DaosError('NO_PERM', `${key} is readable by other users (mode 0${mode.toString(8)}); run: chmod 0400 ${key}`);
  }
  const pems = { ca: read(caCert, readPem), cert: read(cert, readPem), key: read(key, readPem), minVersion: 'TLSv1.3' } as const;
  // rejects the key of another certificate
  read(cert, () => createSecureContext(pems));
  return pems;
}

function read<T>(path: string, use: (path: string) => T): T {
  try {
    return use(path);
  } catch (cause) {
    throw new DaosError('INVAL', `the certificate file ${path} cannot be read: ${(cause as Error).message}`, { cause });
  }
}
