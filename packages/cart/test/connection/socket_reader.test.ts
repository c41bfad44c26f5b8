import { once } from 'node:events';
import { Socket, connect, createServer, type AddressInfo, type Server } from 'node:net';

import type { ByteReceiver } from '../../src/provider/provider.js';
import { SocketReader } from '../../src/provider/sockets/socket_reader.js';

/** Keeps what came, and lets long data land. */
class Receiver implements ByteReceiver {
  readonly shared: string[] = [];
  place: Buffer | undefined;
  landed = 0;
  private readonly waiting: (() => void)[] = [];

  receiveShared(buffer: Buffer, length: number): void {
    this.shared.push(buffer.toString('utf8', 0, length));
    this.tell();
  }

  landingPlace(): Uint8Array | undefined {
    return this.place?.subarray(this.landed);
  }

  receiveLanded(length: number): void {
    this.landed += length;
    this.tell();
  }

  /** Resolves when something came. */
  next(): Promise<void> {
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  private tell(): void {
    for (const resolve of this.waiting.splice(0)) resolve();
  }
}

describe('a socket that a server took over', () => {
  let server: Server;
  let accepted: Socket;
  let socket: Socket;
  let client: Socket;
  const reader = new SocketReader();
  const receiver = new Receiver();

  beforeAll(async () => {
    reader.receiver = receiver;
    server = createServer({ pauseOnConnect: true }, (shell) => {
      accepted = shell;
      socket = reader.adopt(shell);
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    client = connect((server.address() as AddressInfo).port, '127.0.0.1');
    const came = receiver.next();
    client.write('first');
    await came;
  });

  it('is another one than was accepted, and reads without being told to', () => {
    expect(socket).not.toBe(accepted);
    expect(receiver.shared).toEqual(['first']);
  });

  it('knows its peer and can be written to', async () => {
    expect(socket.remotePort).toBe(client.localPort);
    const answer = once(client, 'data');
    socket.write('answer');
    expect(String((await answer)[0])).toBe('answer');
  });

  it('reads to where data belongs, and elsewhere once that place is given up', async () => {
    const place = Buffer.alloc(1000, '.');
    receiver.place = place;
    const send = async (text: string): Promise<void> => {
      const came = receiver.next();
      client.write(text);
      await came;
    };
    await send('x');
    await send('landing');
    expect(place.toString('latin1', 0, 10)).toBe('landing...');
    expect(receiver.shared).toEqual(['first', 'x']);

    receiver.place = undefined;
    reader.leaveLanding(socket);
    await send('elsewhere');
    await send('and on');
    expect(place.toString('latin1', 0, 10)).toBe('landing...');
    expect(receiver.shared).toEqual(['first', 'x', 'elsewhere', 'and on']);
  });

  it('counts as a connection of its server until it ends', async () => {
    const count = (): Promise<number> =>
      new Promise((resolve, reject) => {
        server.getConnections((error, n) => (error ? reject(error) : resolve(n)));
      });
    expect(await count()).toBe(1);
    const closed = once(accepted, 'close');
    client.end();
    await closed;
    expect(await count()).toBe(0);
    server.close();
    await once(server, 'close');
  });
});

// A socket that is not connected has no handle, and thus no `useUserBuffer`.
describe('a socket whose buffer cannot be changed', () => {
  it('is not taken over', () => {
    const socket = new Socket();
    expect(new SocketReader().adopt(socket)).toBe(socket);
  });

  it('is closed when its landing place is given up, so that nothing is written there', () => {
    const socket = new Socket().on('error', () => undefined);
    const reader = new SocketReader();
    reader.receiver = Object.assign(new Receiver(), { place: Buffer.alloc(1000) });
    (reader.onread.buffer as () => Uint8Array)();
    reader.leaveLanding(socket);
    expect(socket.destroyed).toBe(true);
  });
});
