import { formatBinaryBytes, parseSize, versionLine } from '@daos/common';
import { unsignedOption } from '@daos/gurt';
import { CACHE_BYTES_DEFAULT, CACHE_BYTES_MIN, HEALTH_PATH, IDLE_TIMEOUT_MS_DEFAULT } from '@daos/s3';
import { Command, InvalidArgumentError, Option } from 'commander';

/** Below the 30 s after which Kubernetes kills a pod. */
const DRAIN_SECONDS_DEFAULT = 20;
const SECONDS_MAX = 86_400;
/** The entries of a larger cache would come close to the default limit of Node's heap. */
const CACHE_BYTES_MAX = 1 << 30;
const WORKERS_MAX = 256;

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface GatewayFlags {
  readonly pool: string;
  readonly listen: Address;
  readonly web?: Address;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly domain?: readonly string[];
  readonly allowAnonymous?: boolean;
  readonly ignorePublicAcls?: boolean;
  readonly corsOrigin?: readonly string[];
  readonly lifecycleDay?: number;
  readonly metrics?: Address;
  readonly accessLog?: string;
  readonly workers: number;
  readonly cacheSize: number;
  readonly idleTimeout: number;
  readonly drainTimeout: number;
  readonly sysName?: string;
}

export function gatewayProgram(): Command {
  const seconds = (min: number): ((text: string) => number) => unsignedOption(InvalidArgumentError, min, SECONDS_MAX);
  return new Command('daos_s3')
    .description('Serves the POSIX containers of a pool as S3 buckets.')
    .version(versionLine('daos_s3'), '--version', 'show the version')
    .requiredOption('--pool <label>', 'label or UUID of the pool')
    .requiredOption('--listen <host:port>', 'address of the endpoint, such as 127.0.0.1:9000 or [::]:9000', parseAddress)
    .option('--web <host:port>', 'serve the web page for files at this address, which needs a port of its own', parseAddress)
    .option('--tls-cert <file>', 'serve HTTPS with this certificate chain (PEM)')
    .option('--tls-key <file>', 'private key of the certificate (PEM)')
    .option('--domain <name>', 'also accept BUCKET.NAME as the host; repeatable', (name, names: string[] = []) => [
      ...names,
      parseDomain(name),
    ])
    .option('--allow-anonymous', 'let bucket policies and the ACL public-read admit reads without a signature')
    .option('--ignore-public-acls', 'accept ACLs such as public-read, but let only bucket policies grant access')
    .option(
      '--cors-origin <origin>',
      'let pages of this origin, or "*", use buckets that have no CORS rules; repeatable',
      (origin, all: string[] = []) => [...all, origin],
    )
    .option('--lifecycle-day <seconds>', 'for trying out lifecycle rules: the length of their day, in all buckets', seconds(1))
    .option(
      '--workers <count>',
      'processes that share the address; each uses about one CPU core',
      unsignedOption(InvalidArgumentError, 1, WORKERS_MAX),
      1,
    )
    .addOption(
      new Option('--cache-size <size>', 'memory of each process for objects that are read repeatedly; 0 turns the cache off')
        .argParser(parseCacheSize)
        .default(CACHE_BYTES_DEFAULT, formatBinaryBytes(BigInt(CACHE_BYTES_DEFAULT))),
    )
    .option('--metrics <host:port>', 'serve Prometheus metrics at /metrics of this address', parseAddress)
    .option('--access-log <file>', 'append one line of JSON per request and expired key; "-" is standard output')
    .option(
      '--idle-timeout <seconds>',
      'close a connection that makes no progress for this long',
      seconds(1),
      IDLE_TIMEOUT_MS_DEFAULT / 1000,
    )
    .option('--drain-timeout <seconds>', 'time that requests get to finish after SIGTERM', seconds(0), DRAIN_SECONDS_DEFAULT)
    .option('-G, --sys-name <name>', 'system name')
    .helpOption('-h, --help', 'print this help')
    .addHelpText('after', `\nCreate access keys with "daos s3 create-key". Probes can GET ${HEALTH_PATH} without one.`)
    .allowExcessArguments(false);
}

function parseAddress(text: string): Address {
  const [, ipv6, name, port = ''] = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(text) ?? [];
  const host = ipv6 ?? name;
  if (host === undefined || Number(port) > 65_535) throw new InvalidArgumentError('Expected HOST:PORT, such as 127.0.0.1:9000.');
  return { host, port: Number(port) };
}

function parseCacheSize(text: string): number {
  const bytes = Number(parseSize(text));
  if (bytes === 0 || (bytes >= CACHE_BYTES_MIN && bytes <= CACHE_BYTES_MAX)) return bytes;
  throw new InvalidArgumentError('Expected 0, or a size from 1MiB to 1GiB.');
}

function parseDomain(text: string): string {
  if (/^[a-z0-9-]+(\.[a-z0-9-]+)*$/i.test(text)) return text;
  throw new InvalidArgumentError('Expected a host name without scheme or port, such as s3.example.com.');
}
