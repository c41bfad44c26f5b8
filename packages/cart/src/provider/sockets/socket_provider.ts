import { connect, type Socket } from 'node:net';

import { isLocalHost, unixName, type Address } from '../../connection/address.js';
import type { TlsIdentity } from '../../connection/tls_identity.js';
import type { Acceptor, Channel, ChannelListener, Provider } from '../provider.js';
import { Listener } from './listener.js';
import { SocketChannel } from './socket_channel.js';
import { SocketReader } from './socket_reader.js';

/** TCP, and Unix sockets within a host. With an identity, TLS over TCP only. */
export class SocketProvider implements Provider {
  constructor(private readonly identity: TlsIdentity | undefined) {}

  async listen({ host, port }: Address, acceptor: Acceptor): Promise<ChannelListener> {
    const listener = new Listener(
      (socket) => acceptor.accept(this.adopt(socket)),
      this.identity,
      (error, socket) => acceptor.refuse(error, socket.remoteAddress),
    );
    try {
      await listener.listen(host, port);
    } catch (error) {
      void listener.close();
      throw error;
    }
    return listener;
  }

  connect(address: Address, connected: (channel: Channel) => void, failed: (error: Error) => void): () => void {
    let current: Socket | undefined;
    const expect = (socket: Socket, event: string, input: SocketReader | undefined, otherwise: typeof failed): void => {
      current = socket;
      socket.unref();
      const onError = (error: Error): void => {
        if (current === socket) otherwise(error);
      };
      socket.once('error', onError);
      socket.once(event, () => {
        socket.off('error', onError);
        if (current === socket) connected(new SocketChannel(socket, input));
      });
    };
    const dial = (path: string | undefined): void => {
      const input = new SocketReader();
      const { onread } = input;
      if (path === undefined) expect(connect({ ...address, onread }), 'connect', input, failed);
      else expect(connect({ path, onread }), 'connect', input, () => dial(undefined));
    };
    if (this.identity) expect(this.identity.connect(address), 'secureConnect', undefined, failed);
    else dial(isLocalHost(address.host) ? unixName(address) : undefined);
    return () => {
      current?.destroy();
      current = undefined;
    };
  }

  private adopt(accepted: Socket): Channel {
    const input = new SocketReader();
    const socket = this.identity ? accepted : input.adopt(accepted);
    return new SocketChannel(socket, socket === accepted ? undefined : input);
  }
}
