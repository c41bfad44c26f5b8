import { DaosError } from '@daos/common';
import { SOCKET_PROVIDER } from '@daos/common/internal';
import { RateLimit, errorMessage, getLogger } from '@daos/gurt';
import { libfabric, watchReadable, type FabricListener, type Libfabric } from '@daos/native/internal';

import type { Address } from '../../connection/address.js';
import { CONNECTIONS_MAX } from '../../limits.js';
import { listenError } from '../listen_error.js';
import type { Acceptor, Channel, ChannelListener, Provider } from '../provider.js';
import { FabricChannel } from './fabric_channel.js';

const log = getLogger('crt');
const COMPLAINT_INTERVAL_MS = 60_000;
/** By provider and host: the connections to a host that is down share one helper thread. */
const resolving = new Map<string, Promise<boolean>>();

/** One of libfabric's providers. */
export class FabricProvider implements Provider {
  private readonly library: Libfabric;

  /** DER_NOTSUPPORTED without the library. */
  constructor(
    private readonly name: string,
    private readonly nativeName: string,
    private readonly connectionsMax = CONNECTIONS_MAX,
  ) {
    try {
      this.library = libfabric();
    } catch (cause) {
      throw new DaosError('NOTSUPPORTED', `provider ${name} is unavailable: ${errorMessage(cause)}`, { cause });
    }
  }

  /** DER_NOTSUPPORTED unless a device of this provider has the local address. */
  checkDevice(host: string): void {
    try {
      this.library.probe({ provider: this.nativeName, host, port: 0 });
    } catch (cause) {
      const remedy = `check fabric_iface against "fi_info -p ${this.nativeName}", or use ${SOCKET_PROVIDER}`;
      throw new DaosError('NOTSUPPORTED', `provider ${this.name} has no device with address ${host}: ${remedy}`, { cause });
    }
  }

  async listen({ host, port }: Address, acceptor: Acceptor): Promise<ChannelListener> {
    this.checkDevice(host);
    try {
      const passive = new this.library.Listener({ provider: this.nativeName, host, port });
      return new Listener({ provider: this.name, host, port: passive.address.port }, passive, acceptor, this.connectionsMax);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // verbs reports a port in use as a lack of devices
      throw listenError(`${host}:${port}`, code === 'EADDRINUSE' || code === 'ENODATA', error as Error);
    }
  }

  connect(address: Address, connected: (channel: Channel) => void, failed: (error: Error) => void): () => void {
    let channel: Channel | undefined;
    let isWanted = true;
    const remote = { ...address, provider: this.nativeName };
    const refused = (error: unknown): void => {
      if (isWanted) failed(error as Error);
    };
    const open = (isReachable: boolean): void => {
      if (!isReachable) throw new Error(`no device of provider ${this.name} reaches it`);
      if (isWanted)
        channel = new FabricChannel(new this.library.Endpoint(remote), address, { keepsAlive: false, connected, failed: refused });
    };
    const key = `${this.name} ${address.host}`;
    const resolved = resolving.get(key) ?? this.library.resolve(remote).finally(() => resolving.delete(key));
    resolving.set(key, resolved);
    resolved.then(open).catch(refused);
    return () => {
      isWanted = false;
      channel?.close();
    };
  }
}

class Listener implements ChannelListener {
  private readonly handshakes = new Set<Channel>();
  private readonly complaints = new RateLimit(COMPLAINT_INTERVAL_MS);
  private readonly unwatch: () => void;
  /** Those in their handshake included: they have their buffers and descriptors already. */
  private connections = 0;

  constructor(
    readonly address: Address,
    private readonly passive: FabricListener,
    private readonly acceptor: Acceptor,
    private readonly connectionsMax: number,
  ) {
    this.unwatch = watchReadable(passive.eventFd, true, () => this.takeRequests());
  }

  async close(): Promise<void> {
    this.unwatch();
    this.passive.close();
  }

  abortHandshakes(): void {
    for (const channel of this.handshakes) channel.close();
  }

  private takeRequests(): void {
    try {
      // the next call rejects a request that was not accepted
      for (let peer; (peer = this.passive.nextRequest());) if (this.connections < this.connectionsMax) this.accept(peer);
    } catch (error) {
      this.complaints.run('accept', () => log.error(`accepting on ${this.address.host}:${this.address.port}: ${errorMessage(error)}`));
      setImmediate(() => this.takeRequests());
    }
  }

  private accept(peer: Address): void {
    const { Endpoint } = libfabric();
    const channel: Channel = new FabricChannel(new Endpoint(this.passive), peer, {
      keepsAlive: true,
      connected: () => {
        this.handshakes.delete(channel);
        this.acceptor.accept(channel);
      },
      failed: () => this.handshakes.delete(channel),
      closed: () => this.connections--,
    });
    this.connections++;
    this.handshakes.add(channel);
  }
}
