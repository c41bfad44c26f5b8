import { lookup } from 'node:dns/promises';
import { isIPv4 } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';

import type { ControlLog } from '@daos/control';
import { pollUntil } from '@daos/gurt';

const ANY_HOST = '0.0.0.0';
const LOOPBACK = '127.0.0.1';
const DNS_WAIT = { everyMs: 250, timeoutMs: 60_000 };

/** Where this server stands among the replicas of the management service. */
export interface OwnAddress {
  /**
   * Control address, `ip:port`. With the wildcard in place of the IP when the server listens everywhere and is no
   * replica: others then put in where they see it come from.
   */
  readonly address: string;
  /** Its entry in the list of replicas; undefined when it is none. */
  readonly replica: string | undefined;
  /** Entries that may be this server, but whose names do not resolve. */
  readonly unresolved: readonly string[];
}

export interface OwnAddressOptions {
  /** The server's name. It is then a replica only if it is listed under this name, whatever DNS says. */
  readonly hostName?: string | undefined;
  /** What this process found before its address changed. It keeps that role, whatever DNS says. */
  readonly former?: OwnAddress;
  /** It may get a replica although it is not listed, so it needs an address that others can call. */
  readonly mayVote?: boolean;
  /** IPv4 addresses of a name, lowest first; none when it cannot be resolved. */
  readonly resolve?: (host: string) => Promise<readonly string[]>;
}

/**
 * Finds this server in the list of replicas (`host:port`), among the entries with its port. Its host name counts first, because DNS may
 * not have its address yet, or may still assign that address to another name. Otherwise any address of this host counts.
 */
export async function findOwnAddress(
  listenHost: string,
  port: number,
  replicas: readonly string[],
  { hostName, former, mayVote = false, resolve = resolveHost }: OwnAddressOptions = {},
): Promise<OwnAddress> {
  const candidates = replicas.filter((replica) => replica.endsWith(`:${port}`));
  const named = candidates.filter((replica) =>
    former ? replica === former.replica : shortName(hostOfAddress(replica)) === shortName(hostName ?? hostname()),
  );
  const isNamed = named.length === 1;
  const isLocalSystem = replicas.every((replica) => isLoopback(hostOfAddress(replica)));
  const unresolved: string[] = [];
  for (const replica of isNamed || former || hostName !== undefined ? named : candidates) {
    const addresses = await resolve(hostOfAddress(replica));
    if (addresses.length === 0) unresolved.push(replica);
    const found = addresses.find(isLocalAddress) ?? (isNamed ? LOOPBACK : undefined);
    if (found === undefined) continue;
    if (listenHost !== ANY_HOST) return { address: `${listenHost}:${port}`, replica, unresolved: [] };
    // Many hosts resolve their own name to a loopback address, where no other host finds them.
    const address = isLoopback(found) && !isLocalSystem ? (externalAddress() ?? found) : found;
    return { address: `${address}:${port}`, replica, unresolved: [] };
  }
  const host = mayVote && listenHost === ANY_HOST ? (externalAddress() ?? LOOPBACK) : listenHost;
  return { address: `${host}:${port}`, replica: undefined, unresolved };
}

/** Repeats `find` while a name that does not resolve may be this server's. After a minute the server counts as no replica. */
export async function awaitOwnAddress(
  find: () => Promise<OwnAddress>,
  log: Pick<ControlLog, 'notice'>,
  signal?: AbortSignal,
): Promise<OwnAddress> {
  let own = await find();
  if (own.unresolved.length === 0) return own;
  log.notice(`waiting for DNS to resolve ${own.unresolved.join(', ')}, which may be this host; --host-name avoids the wait`);
  const isKnown = await pollUntil(async () => {
    signal?.throwIfAborted();
    own = await find();
    return own.unresolved.length === 0;
  }, DNS_WAIT);
  if (!isKnown) log.notice(`${own.unresolved.join(', ')} cannot be resolved: starting without a replica of the management service`);
  return own;
}

/** `storage1` of `Storage1.example.com`. */
export function shortName(host: string): string {
  return isIPv4(host) ? host : (host.split('.')[0] ?? '').toLowerCase();
}

/** `storage1` of `storage1:10001`. */
export function hostOfAddress(address: string): string {
  return address.slice(0, address.lastIndexOf(':'));
}

/** Whether an IP address leads to this host. */
export function isLocalAddress(ip: string): boolean {
  return isLoopback(ip) || localAddresses().includes(ip);
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host.startsWith('127.');
}

/** First IPv4 address of this host that others can reach. */
function externalAddress(): string | undefined {
  const entries = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  return entries.find((entry) => entry.family === 'IPv4' && !entry.internal)?.address;
}

function localAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map((entry) => entry.address));
}

/** IPv4 addresses of a host, lowest first; none when it cannot be resolved. */
async function resolveHost(host: string): Promise<string[]> {
  const found = await lookup(host, { all: true, family: 4 }).catch(() => []);
  return found.map((entry) => entry.address).sort();
}
