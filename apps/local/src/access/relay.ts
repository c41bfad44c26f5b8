import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

import { pause } from '@daos/common';
import { errorMessage } from '@daos/gurt';

import { LOOPBACK, addressOf } from '../network.js';

const FOLLOW_MS = 2000;
const WARNING_INTERVAL_MS = 60_000;
/** Of each port. */
const CONNECTIONS_MAX = 1024;
/** Keepalive probes free the connections of a host that has vanished. */
const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 };

/**
 * Offers the loopback ports of a system at an address of the network, and follows that address. Servers and local clients never use it, so
 * they do not depend on the network. TLS passes through it unopened.
 */
export class Relay {
  /** The latest one. It stays while the link is down, because connections survive that. */
  address: string | undefined;
  /** Why other hosts cannot connect. */
  problem: string | undefined;
  private readonly listeners = new Map<number, Server>();
  private readonly sockets = new Set<Socket>();
  private readonly controller = new AbortController();
  private quietUntilMs = 0;
  private following: Promise<void> | undefined;

  /** `wanted` is an interface or an address. */
  constructor(
    private readonly wanted: string,
    private readonly ports: () => readonly number[],
    private readonly onStep?: (step: string) => void,
  ) {}

  /** Resolves after the first attempt to listen, whatever its outcome. */
  async start(): Promise<void> {
    await this.update();
    this.following = this.follow(this.controller.signal);
  }

  async close(): Promise<void> {
    this.controller.abort();
    await this.following;
    this.withdraw();
  }

  private async follow(signal: AbortSignal): Promise<void> {
    for (await pause(FOLLOW_MS, signal); !signal.aborted; await pause(FOLLOW_MS, signal)) await this.update();
  }

  private async update(): Promise<void> {
    const { address, problem } = this;
    this.problem = await this.listen().then(() => undefined, errorMessage);
    if (this.problem === problem && this.address === address) return;
    this.onStep?.(
      this.problem === undefined ? `other hosts connect at ${this.address}` : `WARNING: other hosts cannot connect: ${this.problem}`,
    );
  }

  private async listen(): Promise<void> {
    const address = addressOf(this.wanted, this.address);
    if (address === undefined) throw new Error(`${this.wanted} is not on the network; waiting for it`);
    if (address !== this.address) this.withdraw();
    this.address = address;
    const ports = address === LOOPBACK.address ? [] : this.ports();
    for (const [port, listener] of this.listeners) {
      if (ports.includes(port)) continue;
      listener.close();
      this.listeners.delete(port);
    }
    for (const port of ports.filter((each) => !this.listeners.has(each))) {
      const listener = createServer(SOCKET_OPTIONS, (socket) => this.forward(socket, address, port)).on('error', () => undefined);
      listener.maxConnections = CONNECTIONS_MAX;
      listener.on('drop', () => this.refused(port));
      await once(listener.listen(port, address), 'listening');
      this.listeners.set(port, listener);
    }
  }

  private refused(port: number): void {
    if (performance.now() < this.quietUntilMs) return;
    this.quietUntilMs = performance.now() + WARNING_INTERVAL_MS;
    const remedy = 'further clients wait until others end; for more, run daos_server on the network';
    this.onStep?.(`WARNING: other hosts have ${CONNECTIONS_MAX} connections to port ${port}, which is the limit: ${remedy}`);
  }

  /** By `localAddress`, a server knows which address to give this caller for its engines. */
  private forward(outer: Socket, localAddress: string, port: number): void {
    const inner = connect({ ...SOCKET_OPTIONS, host: LOOPBACK.address, port, localAddress });
    this.pipe(outer, inner);
    this.pipe(inner, outer);
  }

  private pipe(from: Socket, to: Socket): void {
    this.sockets.add(from);
    from.on('error', () => undefined).pipe(to);
    from.once('close', () => {
      this.sockets.delete(from);
      to.destroySoon();
    });
  }

  private withdraw(): void {
    for (const listener of this.listeners.values()) listener.close();
    this.listeners.clear();
    for (const socket of this.sockets) socket.destroy();
  }
}
