import { X509Certificate, createPrivateKey, randomBytes } from 'node:crypto';
import { isIP } from 'node:net';

import { Reloading, errorMessage, readLimited } from '@daos/gurt';

/** The options of `dmg console`. */
export interface ConsoleOptions {
  /** `HOST:PORT`; port 0 is any free port. */
  readonly listen: string;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  /** Default: a random token. */
  readonly tokenFile?: string | undefined;
  readonly allowHosts?: readonly string[] | undefined;
}

interface Tls {
  readonly cert: string;
  readonly key: string;
  readonly certificate: X509Certificate;
}

export interface Settings {
  /** An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
  readonly tls: Reloading<Tls> | undefined;
  readonly token: string;
  /** In lower case. */
  readonly hostNames: readonly string[];
}

const FILE_BYTES_MAX = 1024 * 1024;
const PORT_MAX = 65_535;
const TOKEN_BYTES = 24;
/** Long enough that guessing is hopeless, and valid in an HTTP header. */
const TOKEN_PATTERN = /^[!-~]{16,1024}$/;
const HOST_NAME_PATTERN = /^[\w.-]+$/;

/** Checks the options and reads the files that they name. An error names the option at fault. */
export async function loadSettings({ listen, tlsCert, tlsKey, tokenFile, allowHosts = [] }: ConsoleOptions): Promise<Settings> {
  const { host, port } = parseAddress(listen);
  const invalid = allowHosts.find((name) => !HOST_NAME_PATTERN.test(name));
  if (invalid !== undefined) throw new Error(`--allow-host ${JSON.stringify(invalid)}: expected a host name, without scheme or port`);
  const tls = await loadTls(tlsCert, tlsKey);
  if (!tls && !isLoopback(host)) {
    throw new Error(`--listen ${listen} is not a loopback address: add --tls-cert and --tls-key, or forward a loopback port with ssh -L`);
  }
  const token = tokenFile === undefined ? randomBytes(TOKEN_BYTES).toString('base64url') : await loadToken(tokenFile);
  return { host, port, tls, token, hostNames: ['localhost', host, ...allowHosts].map((name) => name.toLowerCase()) };
}

function parseAddress(address: string): { host: string; port: number } {
  const [, ipv6, name, port] = /^(?:\[(.+)\]|([\w.-]+)):(\d+)$/.exec(address) ?? [];
  const host = ipv6 !== undefined && isIP(ipv6) === 6 ? ipv6 : name;
  if (host !== undefined && Number(port) <= PORT_MAX) return { host, port: Number(port) };
  throw new Error(`--listen ${JSON.stringify(address)}: expected HOST:PORT, such as 127.0.0.1:9190 or [::1]:9190`);
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'));
}

async function loadTls(certFile: string | undefined, keyFile: string | undefined): Promise<Settings['tls']> {
  if (certFile === undefined && keyFile === undefined) return undefined;
  if (certFile === undefined || keyFile === undefined) throw new Error('--tls-cert and --tls-key must be given together');
  return new Reloading([certFile, keyFile], () => readTls(certFile, keyFile));
}

function readTls(certFile: string, keyFile: string): Tls {
  const cert = readOption('--tls-cert', certFile);
  const key = readOption('--tls-key', keyFile);
  try {
    const certificate = new X509Certificate(cert);
    // OpenSSL accepts an empty key, or one of another algorithm, and then fails every handshake.
    if (!certificate.checkPrivateKey(createPrivateKey(key))) throw new Error('the key belongs to another certificate');
    return { cert, key, certificate };
  } catch (cause) {
    throw new Error(`${certFile} and ${keyFile} are not a certificate and its key in PEM format: ${errorMessage(cause)}`, { cause });
  }
}

async function loadToken(file: string): Promise<string> {
  const token = readOption('--token-file', file).trim();
  if (TOKEN_PATTERN.test(token)) return token;
  throw new Error(`--token-file ${file}: expected one word of 16 to 1024 ASCII characters, such as the output of "openssl rand -hex 24"`);
}

function readOption(option: string, file: string): string {
  try {
    const bytes = readLimited(file, FILE_BYTES_MAX);
    if (!bytes) throw new Error(`it has more than ${FILE_BYTES_MAX} bytes`);
    return bytes.toString();
  } catch (cause) {
    throw new Error(`${option}: cannot read ${file}: ${errorMessage(cause)}`, { cause });
  }
}
