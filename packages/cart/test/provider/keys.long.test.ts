import { readdirSync } from 'node:fs';

import { isConnectionRefused } from '@daos/common';
import { LIBFABRIC_PROVIDERS } from '@daos/common/internal';
import { seededRandom } from '@daos/gurt';
import { seedsOf, until } from '@daos/gurt/testing';
import { libfabric, type FabricEndpoint, type FabricListener } from '@daos/native/internal';

import { cartClient, uriOf, type CartContext } from '../../src/index.js';
import { checkProvider } from '../../src/provider/choice.js';
import { HEADER_BYTES, MESSAGE_BYTES, readHeader, remoteKeyIn, writeHeader } from '../../src/provider/libfabric/message.js';
import { FrameHeader, FrameType } from '../../src/wire/frame.js';
import { ERROR_BODY, HELLO_REPLY } from '../../src/wire/hello.js';
import { clientOf, startServer, SUM } from '../helpers.js';
import { frameBytes } from '../raw_client.js';
import { describeFabric, FABRIC } from './providers.js';

const BYTES = 256 * 1024;

const NOTHING: Uint8Array = new Uint8Array(0);
const frameOf = (fields: Partial<FrameHeader>, body = NOTHING) => frameBytes(body, NOTHING, (header) => Object.assign(header, fields));

/** A server's end of a connection, operated by hand. */
class RawEnd {
  private readonly done = new Map<number, number>();
  private tags = 0;

  constructor(readonly endpoint: FabricEndpoint) {}

  async receive(): Promise<Buffer> {
    const message = Buffer.alloc(MESSAGE_BYTES);
    return message.subarray(0, await this.run(message, (...args) => this.endpoint.receive(...args)));
  }

  async send(frame: Uint8Array, credits = 0, offeredBytes = 0): Promise<void> {
    const message = Buffer.concat([Buffer.alloc(HEADER_BYTES), frame]);
    writeHeader(message, { isPing: false, credits, offeredBytes });
    await this.run(message, (...args) => this.endpoint.send(...args));
  }

  /** The first byte, or `refused`. */
  read(key: Buffer, offset = 0): Promise<unknown> {
    const into = Buffer.alloc(BYTES);
    // for a ping, which would block the connection
    this.endpoint.receive(this.tags++, this.endpoint.register(Buffer.alloc(HEADER_BYTES)), 0, HEADER_BYTES);
    return this.run(into, (...args) => this.endpoint.read(...args, key, offset)).then(
      () => into[0],
      () => 'refused',
    );
  }

  private async run(memory: Buffer, post: (...args: [number, number, number, number]) => void): Promise<number> {
    const [tag, pair] = [this.tags++, new Uint32Array(2)];
    post(tag, this.endpoint.register(memory), 0, memory.length);
    await until(() => {
      if (this.endpoint.poll(pair) > 0) this.done.set(pair[0]!, pair[1]!);
      else if (this.endpoint.nextEvent()) throw new Error('disconnected');
      return this.done.has(tag);
    }, 1);
    return this.done.get(tag)!;
  }
}

describeFabric('the key of a request', () => {
  let listener: FabricListener;
  let client: CartContext;
  const ends: RawEnd[] = [];

  beforeEach(() => {
    listener = new (libfabric().Listener)({ provider: LIBFABRIC_PROVIDERS.get(FABRIC.provider)!, host: FABRIC.host, port: 0 });
    client = cartClient();
    client.setGroup([0, 1].map((rank) => ({ rank, uri: uriOf({ ...FABRIC, port: listener.address.port }) })));
  });
  afterEach(async () => {
    await client.close();
    for (const { endpoint } of ends.splice(0)) endpoint.close();
    listener.close();
  });

  async function request(rank = 0, timeoutMs = 60_000) {
    const data = [
      Buffer.alloc(3 * BYTES, 1)
        .subarray(BYTES, 2 * BYTES)
        .fill(5),
    ];
    const outcome = client.call({ rank, tag: 0 }, SUM, {}, { data, timeoutMs }).catch((error: { der: string }) => error.der);
    await until(() => listener.nextRequest() !== undefined, 1);
    const end = new RawEnd(new (libfabric().Endpoint)(listener));
    ends.push(end);
    end.endpoint.connect();
    await until(() => end.endpoint.nextEvent() === 'connected', 1);
    await end.receive();
    await end.send(frameOf({ type: FrameType.HELLO_REPLY }, HELLO_REPLY.encode({ version: 2, versionMin: 2, versionMax: 2, message: '' })));
    const [header, message] = [new FrameHeader(), await end.receive()];
    header.read(new DataView(message.buffer, message.byteOffset), HEADER_BYTES);
    const { rpcId } = header;
    const pull = async () => {
      await end.send(frameOf({ type: FrameType.BULK_PULL, rpcId, bulk: 0, value: BYTES }));
      const offer = await end.receive();
      expect(readHeader(offer, offer.length).offeredBytes).toBe(BYTES);
      return remoteKeyIn(offer);
    };
    const refuse = (credits: number) =>
      end.send(frameOf({ type: FrameType.REPLY, rpcId, value: -1003 }, ERROR_BODY.encode({ message: '' })), credits);
    return { end, outcome, pull, refuse };
  }

  it('is not made for a listener that rejects the connection, which is not taken for an engine that has ended', async () => {
    const failure = client.call({ rank: 0, tag: 0 }, SUM, {}).catch((error: unknown) => error);
    await until(() => listener.nextRequest() !== undefined, 1);
    listener.nextRequest();
    expect([await failure, isConnectionRefused(await failure)]).toMatchObject([{ der: 'UNREACH' }, false]);
  });

  it.each([1, -1])('reaches its data, but not a byte beside it (%d)', async (offset) => {
    const { end, pull } = await request();
    const key = await pull();
    expect([await end.read(key), await end.read(key, offset)]).toEqual([5, 'refused']);
  });

  it('is of no use to another peer', async () => {
    const [owner, other] = [await request(0), await request(1)];
    const key = await owner.pull();
    expect([await other.end.read(key), await owner.end.read(key)]).toEqual(['refused', 5]);
  });

  it.each([
    ['has acknowledged the transfer', 3],
    ['replies without acknowledging it', 0],
  ])('is revoked when the call ends, if the server %s', async (_, credits) => {
    const { end, outcome, pull, refuse } = await request();
    const key = await pull();
    await refuse(credits);
    expect([await outcome, await end.read(key)]).toEqual(['INVAL', 'refused']);
  });

  it('is revoked when the call times out', async () => {
    const { end, outcome, pull } = await request(0, 3000);
    const key = await pull();
    expect([await outcome, await end.read(key)]).toEqual(['TIMEDOUT', 'refused']);
  });

  it('is revoked when the peer does not respond', async () => {
    const { end, outcome, pull } = await request();
    const key = await pull();
    expect([await outcome, await end.read(key)]).toEqual(['HG', 'refused']);
  });

  it.each(seedsOf('provider/keys', 8))('ends with its connection after malformed messages: seed %d', async (seed) => {
    const random = seededRandom(seed);
    const { end, outcome, pull } = await request();
    await pull();
    const noise = Uint8Array.from({ length: 64 + random.below(200) }, () => random.below(256));
    await end.send(noise, random.below(2 ** random.below(8)), random.below(2 ** random.below(32)));
    expect(await outcome).toBe('HG');
  });
});

describeFabric('a provider of libfabric', () => {
  it('names what keeps it from starting', () => {
    expect(() => checkProvider('ofi+verbs;ofi_rxm', { isSecure: true })).toThrow(/ofi\+verbs cannot encrypt.*secure_fabric/);
    expect(() => checkProvider('ofi+verbs', { host: '0.0.0.1' })).toThrow(/ofi\+verbs has no device with address 0.0.0.1/);
    expect(() => checkProvider('ucx+dc_x', {})).toThrow(/use one of ofi\+tcp, ofi\+verbs, libfabric\+tcp/);
  });

  it('leaks no descriptors, also of connections that are closed while they are made', async () => {
    const server = await startServer(FABRIC);
    const count = () => readdirSync('/proc/self/fd').length;
    const before = count();
    for (let turns = 0; turns < 40; turns++) {
      const client = clientOf(server);
      const call = client.call({ rank: 0, tag: 0 }, SUM, {}, { data: [Buffer.alloc(20 * BYTES)] }).catch(() => undefined);
      for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
      await Promise.all([client.close(), call]);
    }
    await until(() => count() <= before);
    expect(server.bulkBytes).toBe(0);
    await server.close();
  });
});
