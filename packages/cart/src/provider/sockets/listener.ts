import { createServer, type Server, type Socket } from 'node:net';

import { assert, getLogger } from '@daos/gurt';

import { unixName, type Address } from '../../connection/address.js';
import { CONNECTIONS_MAX } from '../../limits.js';
import type { TlsIdentity } from '../../connection/tls_identity.js';
import { listenError } from '../listen_error.js';
import type { ChannelListener } from '../provider.js';

const log = getLogger('crt');

/**
 * The sockets on which a context waits for connections: TCP, and a Unix socket for peers of the same host. With
 * certificates, TCP alone, for whoever runs on the host could use the other.
 */
export class Listener implements ChannelListener {
  private servers: Server[] = [];
  private bound: Address | undefined;
  /** Connections under certificates, from their first byte on: those that have not shown any are nobody else's to close. */
  private readonly secured = new Set<Socket>();

  /** `accept` gets each socket that comes, paused; `refuse` hears of those without a certificate that is good here. */
  constructor(
    private readonly accept: (socket: Socket) => void,
    private readonly identity: TlsIdentity | undefined,
    private readonly refuse: (error: Error, socket: Socket) => void,
  ) {}

  /** Where peers connect to, once `listen` is through. */
  get address(): Address {
    assert(this.bound, 'it listens');
    return this.bound;
  }

  /** Throws DER_BUSY when the address is in use, DER_INVAL when it is none. Port 0 picks a free one. */
  async listen(host: string, port: number): Promise<void> {
    assert(!this.bound, 'a context listens once');
    const tcp = await this.listenOn({ host, port }, `${host}:${port}`);
    const bound = tcp.address();
    assert(bound !== null && typeof bound === 'object', 'a TCP server has a port');
    this.bound = { host, port: bound.port };
    const name = this.identity ? undefined : unixName(this.bound);
    if (name !== undefined) await this.listenOn({ path: name }, `the Unix socket of ${host}:${bound.port}`);
  }

  /** Takes no more connections; resolves when those that were accepted are closed. */
  async close(): Promise<void> {
    await Promise.all(this.servers.map((server) => new Promise<void>((resolve) => server.close(() => resolve()))));
  }

  /** Ends all connections that certificates protect. */
  abortHandshakes(): void {
    for (const socket of this.secured) socket.destroy();
  }

  private createServer(): Server {
    if (!this.identity) return createServer({ pauseOnConnect: true }, (socket) => this.accept(socket));
    const server = this.identity.createServer((socket) => this.accept(socket), this.refuse);
    return server.on('connection', (socket: Socket) => {
      this.secured.add(socket);
      socket.once('close', () => this.secured.delete(socket));
    });
  }

  private listenOn(where: { host: string; port: number } | { path: string }, text: string): Promise<Server> {
    const server = this.createServer();
    server.maxConnections = CONNECTIONS_MAX;
    return new Promise((resolve, reject) => {
      server.once('error', (error: NodeJS.ErrnoException) => reject(listenError(text, error.code === 'EADDRINUSE', error)));
      server.listen(where, () => {
        server.removeAllListeners('error');
        server.on('error', (error) => log.error(`accepting on ${text}: ${error.message}`));
        this.servers.push(server);
        resolve(server);
      });
    });
  }
}
