import { resolve } from 'node:path';

import { CONTAINER_PROPERTIES, isDaosError } from '@daos/common';
import { readTextFile } from '@daos/control';
import { parseSize, sizeComplaint } from '@daos/control/arguments';
import { errorMessage, unsignedOption } from '@daos/gurt';
import { checkBucketName, checkOrigin } from '@daos/s3/internal';
import { checkCredentials, type Credentials } from '@daos/s3/keys';
import { InvalidArgumentError, Option } from 'commander';

import { checkDiskOptions } from '../disks/assembly.js';
import { checkFolderOptions, type FolderOptions } from '../folder.js';
import { POOL_LABEL } from '../local_system.js';
import { LOOPBACK } from '../network.js';
import type { LocalGatewayOptions } from '../s3.js';

const PREFIX = 'DAOS_LOCAL_';
/** It has no option, because other users can read a command line. */
export const SECRET_VARIABLE = `${PREFIX}SECRET_KEY`;
const SECRET_FILE_BYTES_MAX = 4096;
/** A smaller size is a number that lacks its unit. */
const SIZE_MIN = 10n ** 6n;
const SIZE_MAX = 10n ** 15n;

export interface MountFlags {
  readonly mount?: string;
  readonly async?: boolean;
  readonly multiUser?: boolean;
}

export interface StartFlags
  extends
    MountFlags,
    Pick<FolderOptions, 'dir' | 'targets' | 'engines' | 'servers' | 'port' | 'fabricPort' | 'provider' | 'listen'>,
    Omit<LocalGatewayOptions, 'host' | 'credentials' | 'onStep' | 'signal'> {
  readonly size?: bigint;
  readonly disk?: readonly string[];
  readonly erasureCode?: boolean;
  readonly degraded?: boolean;
  readonly acceptLoss?: boolean;
  readonly insecure?: boolean;
  readonly snapshots?: string;
  /** `HOST:PORT` */
  readonly s3?: string;
  readonly accessKey?: string;
  readonly secretKeyFile?: string;
}

const unsigned = unsignedOption(InvalidArgumentError);
const absolute = (path: string): string => resolve(path);

export function dirOption(): Option {
  return option('--dir <dir>', 'directory of the system: configuration, sockets, logs, data').default('.daos');
}

export function providerOption(): Option {
  return option('--provider <name>', 'fabric provider: ofi+tcp (sockets, the default) or libfabric+tcp');
}

export function connectOptions(): Option[] {
  return [dirOption(), ...mountOptions()];
}

function mountOptions(): Option[] {
  return [
    option('--mount <directory>', 'mount the container there while this command runs').argParser(absolute),
    option('--async', 'with --mount: files are durable at fsync and unmount rather than at close, as on a local disk'),
    option('--multi-user', 'with --mount: admit all accounts of this host, as far as file modes allow'),
  ];
}

export function startOptions(): Option[] {
  return [
    dirOption(),
    option('--disk <dir>', 'keep everything redundantly in these directories, one per disk; repeat it, or use commas').argParser(
      parseDisks,
    ),
    option('--erasure-code', 'with four disks or more, first start only: files take 1.5 times their size instead of twice'),
    option('--size <size>', `how much the pool ${POOL_LABEL} can store, such as 100GB; it can grow later`).argParser(parseCapacity),
    option('--targets <n>', 'targets (threads) per engine, first start only; default: by the cores, or 1 with --disk').argParser(unsigned),
    option('--engines <n>', 'engines (processes) of each server, first start only; default 1').argParser(unsigned),
    option('--servers <n>', 'servers, each a replica of the management service, first start only; default 1').argParser(unsigned),
    option('--listen <address>', 'IPv4 address or interface for the mounts of invited hosts; default: loopback only'),
    // Kubernetes sets DAOS_LOCAL_PORT for a service named daos-local.
    option('--port <port>', 'TCP port of the control plane; default: a free one').env(`${PREFIX}CONTROL_PORT`).argParser(unsigned),
    option('--fabric-port <port>', 'first TCP port of the engines; default: a free range').argParser(unsigned),
    providerOption(),
    option('--degraded', 'start without missing storage, or resume from too few disks, and without a mount or gateway that fails'),
    option('--accept-loss', 'with --degraded: resume even if data with redundancy is only on the missing disks'),
    option('--insecure', 'use no certificates: every account of the host can then administer the system'),
    option('--snapshots <schedule>', 'snapshots to keep of home and of each --bucket, such as hourly=24,daily=7; or off').argParser(
      checkSchedule,
    ),
    ...mountOptions(),
    option('--s3 <address>', 'serve S3 at HOST:PORT, at PORT of 127.0.0.1, or at :PORT of all IPv4 addresses').argParser(parseEndpoint),
    ...gatewayOptions(),
  ];
}

function gatewayOptions(): Option[] {
  return [
    option('--web <address>', 'address of the web page for files, as for --s3, or off; default: a free port on the host of --s3').argParser(
      (text) => (text === 'off' ? text : parseEndpoint(text)),
    ),
    option('--access-key <id>', "ID of the owner's access key; default: a generated key, in DIR/s3.env"),
    option('--secret-key-file <file>', `file with its secret; or set ${SECRET_VARIABLE}`).argParser(absolute),
    option('--bucket <names>', 'create these buckets unless they exist; comma-separated').argParser(listOf(checkBucketName)),
    option('--tls-cert <file>', 'serve HTTPS with this certificate chain (PEM)').argParser(absolute),
    option('--tls-key <file>', 'private key of the certificate (PEM)').argParser(absolute),
    option('--allow-anonymous', 'let bucket policies and the ACL public-read admit reads without a signature'),
    option('--ignore-public-acls', 'accept ACLs such as public-read, but let only bucket policies grant access'),
    option('--cors-origin <origins>', 'let pages of these origins, or "*", use buckets without CORS rules').argParser(listOf(checkOrigin)),
    option('--domain <names>', 'also accept BUCKET.NAME as the host').argParser(listOf()),
    option('--access-log <file>', 'append one line of JSON per request and expired key').argParser(parseLogFile),
    option('--metrics <address>', "serve the gateway's Prometheus metrics at /metrics; an address as for --s3").argParser(parseEndpoint),
  ].map((each) => each.helpGroup('With --s3:'));
}

/** Removes the variables that are empty or turn a switch off, which commander would take as given. Returns the unknown ones. */
export function normalizeVariables(env: NodeJS.ProcessEnv): string[] {
  const options = new Map(startOptions().map((each) => [each.envVar, each]));
  const given = Object.entries(env).filter(([name]) => name.startsWith(PREFIX));
  for (const [name, line = ''] of given) {
    // A shell keeps the carriage returns of a file with CRLF line endings.
    const value = (env[name] = line.replace(/[\r\n]+$/, ''));
    const isSwitch = options.get(name)?.isBoolean();
    if (value === '' || (isSwitch && /^(0|false|no|off)$/i.test(value))) Reflect.deleteProperty(env, name);
    else if (isSwitch && !/^(1|true|yes|on)$/i.test(value)) throw new Error(`${name}=${JSON.stringify(value)}: expected true or false`);
  }
  return given.map(([name]) => name).filter((name) => !options.has(name) && name !== SECRET_VARIABLE);
}

export function checkMountFlags({ mount, async, multiUser }: MountFlags): void {
  if (multiUser && mount === undefined) throw new Error('--multi-user is an option of the mount: add --mount DIRECTORY, or omit it');
  if (async && mount === undefined) throw new Error('--async is an option of the mount: add --mount DIRECTORY, or omit --async');
}

export function checkStartFlags(flags: StartFlags): void {
  checkMountFlags(flags);
  if (flags.acceptLoss && !flags.degraded) throw new Error('--accept-loss is an option of a resume: add --degraded, or omit it');
  if (flags.disk) checkDiskOptions({ ...flags, disks: flags.disk });
  checkFolderOptions({ ...flags, secure: !flags.insecure });
  const unused = flags.s3 === undefined && gatewayOptions().find((each) => each.attributeName() in flags);
  if (unused) throw new Error(`--${unused.name()} (${unused.envVar}) is an option of the S3 gateway: add --s3 PORT, or omit it`);
  if ((flags.tlsCert === undefined) !== (flags.tlsKey === undefined)) throw new Error('TLS needs both --tls-cert and --tls-key');
}

export function argumentsOf(flags: Partial<StartFlags>): string[] {
  return startOptions().flatMap((each) => {
    const value = flags[each.attributeName() as keyof StartFlags];
    if (value === undefined) return [];
    return value === true ? `--${each.name()}` : `--${each.name()}=${String(value)}`;
  });
}

/** The options that any later start should repeat. The system remembers its disks, its shape, and a key whose secret is in no file. */
export function lastingArguments(flags: StartFlags): string[] {
  const { dir: _dir, disk: _disk, degraded: _degraded, acceptLoss: _acceptLoss, erasureCode: _erasureCode, accessKey, ...lasting } = flags;
  return argumentsOf({ ...lasting, ...(accessKey !== undefined && flags.secretKeyFile !== undefined && { accessKey }) });
}

/** Takes the secret out of the environment, so that no child inherits it. */
export function takeCredentials({ accessKey: id, secretKeyFile }: StartFlags, env: NodeJS.ProcessEnv): Credentials | undefined {
  const variable = env[SECRET_VARIABLE];
  Reflect.deleteProperty(env, SECRET_VARIABLE);
  if (variable !== undefined && secretKeyFile !== undefined) throw new Error(`give either ${SECRET_VARIABLE} or --secret-key-file`);
  const secret = secretKeyFile === undefined ? variable : readTextFile(secretKeyFile, SECRET_FILE_BYTES_MAX).trim();
  if (id === undefined && secret === undefined) return undefined;
  if (id === undefined) throw new Error(`the secret key needs an ID: add --access-key, or set ${PREFIX}ACCESS_KEY`);
  if (secret === undefined) throw new Error(`the access key needs a secret: add --secret-key-file, or set ${SECRET_VARIABLE}`);
  checkCredentials({ id, secret });
  return { id, secret };
}

export function parseCapacity(text: string): bigint {
  const bytes = parseSize(text);
  if (bytes === undefined) throw new InvalidArgumentError(sizeComplaint(text));
  if (bytes === 0n || bytes > SIZE_MAX) throw new InvalidArgumentError('the size must be larger than zero, and at most 1 PB');
  if (bytes < SIZE_MIN) throw new InvalidArgumentError(`that is ${bytes} bytes: give at least 1MB, with a unit, such as 100GB`);
  return bytes;
}

function parseLogFile(text: string): string {
  if (text === '-') throw new InvalidArgumentError('Expected a file: the gateway does not share the standard output of daos_local.');
  return absolute(text);
}

function parseDisks(text: string, earlier: readonly string[] = []): string[] {
  const paths = text.split(',').map((path) => path.trim());
  if (paths.includes('')) throw new InvalidArgumentError('A path is empty.');
  return [...earlier, ...paths.map(absolute)];
}

function checkSchedule(text: string): string {
  try {
    CONTAINER_PROPERTIES.parse('snap_schedule', text, 'set');
    return text;
  } catch (error) {
    throw new InvalidArgumentError(isDaosError(error) ? error.detail : errorMessage(error));
  }
}

function parseEndpoint(text: string): string {
  const [, host = LOOPBACK.address, port] = /^(?:(\[[\da-f:.]+\]|[\w.-]*):)?(\d+)$/i.exec(text) ?? [];
  if (Number(port) <= 65_535) return `${host || '0.0.0.0'}:${Number(port)}`;
  throw new InvalidArgumentError('Expected PORT or HOST:PORT, such as 9000 or 0.0.0.0:9000.');
}

function listOf(check?: (item: string) => void): (text: string, earlier: readonly string[] | undefined) => string[] {
  return (text, earlier = []) => {
    const items = text.split(/[\s,]+/).filter(Boolean);
    try {
      for (const item of items) check?.(item);
    } catch (error) {
      throw new InvalidArgumentError(errorMessage(error));
    }
    return [...earlier, ...items];
  };
}

function option(flags: string, description: string): Option {
  const made = new Option(flags, description);
  return made.env(PREFIX + made.name().toUpperCase().replaceAll('-', '_'));
}
