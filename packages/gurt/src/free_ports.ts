import { createServer, type ListenOptions, type Server } from 'node:net';

import { GurtError } from './error.js';

const PORT_FIRST = 20_000;
/** Linux gives those above to connections: one would take the port of a server while that is restarted. */
const PORT_LAST = 32_767;
const ATTEMPTS_MAX = 200;
const LOOPBACK = '127.0.0.1';
/** Time for the caller of `findFreePorts` to bind them. */
const FOUND_CLAIMED_MS = 60_000;

export interface FreePortsOptions {
  /** Address that the ports shall be bound on; loopback by default. */
  readonly host?: string;
  /** Runs of ports that are spoken for, though nobody listens on them yet. */
  readonly taken?: Iterable<readonly [first: number, count: number]>;
}

/**
 * Ports that are meant for servers which do not listen yet, or not at the moment. No other process of ours on this host chooses them.
 * A claim is an abstract Unix socket with the port's number: it belongs to a network namespace, as the port does, and ends with its process.
 */
export class PortClaims {
  private readonly held: Server[] = [];

  /** Claims `[first, first + count)`. False, with nothing claimed, when one of them is claimed or bound already. */
  async claim(first: number, count: number, host = LOOPBACK): Promise<boolean> {
    const claims: Server[] = [];
    for (let port = first; port < first + count; port++) {
      const claim = await listening({ path: `\0daos/port/${port}` });
      if (!claim) break;
      claims.push(claim.unref());
    }
    // a look binds the port for a moment, so only its owner looks
    const isOurs = claims.length === count && (await portsAreFree(first, count, host));
    if (isOurs) this.held.push(...claims);
    else await Promise.all(claims.map(close));
    return isOurs;
  }

  /** Claims a run of `count` consecutive ports, and returns the first. Throws DER_BUSY. */
  async find(count: number, { host = LOOPBACK, taken = [] }: FreePortsOptions = {}): Promise<number> {
    const spokenFor = [...taken];
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const first = PORT_FIRST + Math.floor(Math.random() * (PORT_LAST - PORT_FIRST - count + 2));
      const overlaps = spokenFor.some(([start, length]) => first < start + length && start < first + count);
      if (!overlaps && (await this.claim(first, count, host))) return first;
    }
    throw new GurtError('BUSY', `no ${count} consecutive free TCP ports found between ${PORT_FIRST} and ${PORT_LAST} of ${host}`);
  }

  async release(): Promise<void> {
    await Promise.all(this.held.splice(0).map(close));
  }
}

/** True when every port of `[first, first + count)` can be bound. */
export async function portsAreFree(first: number, count: number, host = LOOPBACK): Promise<boolean> {
  for (let port = first; port < first + count; port++) {
    const server = await listening({ host, port });
    if (!server) return false;
    await close(server);
  }
  return true;
}

/** First port of a run of `count` consecutive free TCP ports. They stay claimed for a minute (`PortClaims`). Throws DER_BUSY. */
export async function findFreePorts(count: number, options: FreePortsOptions = {}): Promise<number> {
  const claims = new PortClaims();
  const first = await claims.find(count, options);
  setTimeout(() => void claims.release(), FOUND_CLAIMED_MS).unref();
  return first;
}

/** Undefined when the address cannot be bound. */
function listening(address: ListenOptions): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => resolve(undefined));
    server.listen(address, () => resolve(server));
  });
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}
