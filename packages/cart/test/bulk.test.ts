import { createServer, type Server } from 'node:net';

import { DaosError, isDaosError } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { FrameType, type FrameHeader } from '../src/wire/frame.js';
import { HELLO_REPLY } from '../src/wire/hello.js';
import { cartClient, defineRpc, f, type CartContext } from '../src/index.js';
import { clientOf, MISSING, startServer, SUM, sumOf } from './helpers.js';
import { frameBytes, helloBytes, RawClient, requestBytes } from './raw_client.js';

/** Answers the sum of its data when it is told to look at them. */
const PATIENT = defineRpc({ name: 'PATIENT', module: 0xf2, version: 1, index: 50, request: {}, reply: { sum: f.int } });

const TO = { rank: 0, tag: 0 };
const NOTHING = Buffer.alloc(0);
const CANCELED = new DaosError('CANCELED').status;

describe('data of a request that is pulled', () => {
  let fake: Server;
  let client: CartContext;
  /** The server's end of the connection, when the request has come. */
  let peer: Promise<{ socket: RawClient; request: FrameHeader }>;

  beforeEach(async () => {
    let accepted: (socket: RawClient) => void = () => undefined;
    const connected = new Promise<RawClient>((resolve) => (accepted = resolve));
    fake = createServer((socket) => accepted(RawClient.over(socket)));
    await new Promise<void>((resolve) => fake.listen(0, '127.0.0.1', resolve));
    const address = fake.address();
    if (address === null || typeof address === 'string') throw new Error('the server does not listen');
    client = cartClient();
    client.setGroup([{ rank: 0, uri: `tcp://127.0.0.1:${address.port}` }]);
    peer = greet(connected);
  });

  afterEach(async () => {
    await client.close();
    await new Promise((resolve) => fake.close(resolve));
  });

  async function greet(connected: Promise<RawClient>): Promise<{ socket: RawClient; request: FrameHeader }> {
    const socket = await connected;
    await socket.frame();
    socket.send(
      frameBytes(HELLO_REPLY.encode({ version: 2, versionMin: 1, versionMax: 2, message: '' }), NOTHING, (header) => {
        header.type = FrameType.HELLO_REPLY;
      }),
    );
    return { socket, request: (await socket.frame()).header };
  }

  /** What comes for a piece. */
  async function pull(rpcId: number, offset: number, length: number): Promise<{ status: number; offset: number; data: Buffer }> {
    const { socket } = await peer;
    socket.send(
      frameBytes(NOTHING, NOTHING, (header) => {
        header.type = FrameType.BULK_PULL;
        header.rpcId = rpcId;
        header.bulk = offset;
        header.value = length;
      }),
    );
    const { header, data } = await socket.frame();
    expect(header).toMatchObject({ type: FrameType.BULK_DATA, rpcId });
    return { status: header.value, offset: header.bulk, data };
  }

  async function reply(rpcId: number, sum: number, length: number): Promise<void> {
    const { socket } = await peer;
    socket.send(
      frameBytes(SUM.reply.encode({ sum, length }), NOTHING, (header) => {
        header.type = FrameType.REPLY;
        header.rpcId = rpcId;
      }),
    );
  }

  it('comes in pieces of any offset and length, across blocks and more than once', async () => {
    const bytes = Buffer.from(Array.from({ length: 200_000 }, (_, i) => (i * 7 + (i >> 8)) & 0xff));
    const call = client.call(TO, SUM, {}, { data: [bytes.subarray(0, 70_001), NOTHING, bytes.subarray(70_001)] });
    const {
      request: { rpcId, bulk },
    } = await peer;
    expect(bulk).toBe(bytes.length);
    for (const [offset, length] of [
      [0, 1],
      [70_000, 2],
      [199_999, 1],
      [100, 150_000],
      [100, 150_000],
      [0, 200_000],
    ] as const) {
      const piece = await pull(rpcId, offset, length);
      expect(piece).toMatchObject({ status: 0, offset });
      expect(Buffer.compare(piece.data, bytes.subarray(offset, offset + length))).toBe(0);
    }
    await reply(rpcId, 1, 2);
    expect((await call).output).toEqual({ sum: 1, length: 2 });
  });

  it('is refused with DER_CANCELED beyond its end, for no length, and for a request that there is not', async () => {
    const call = client.call(TO, SUM, {}, { data: [Buffer.alloc(200_000)] });
    const {
      request: { rpcId },
    } = await peer;
    for (const [id, offset, length] of [
      [rpcId, 199_999, 2],
      [rpcId, 200_000, 1],
      [rpcId, 0, 0],
      [rpcId, 0, -1],
      [rpcId + 1, 0, 1],
    ] as const) {
      expect(await pull(id, offset, length)).toMatchObject({ status: CANCELED, data: NOTHING });
    }
    await reply(rpcId, 0, 0);
    await call;
  });

  it('is refused with DER_CANCELED once the caller has given up', async () => {
    const controller = new AbortController();
    const call = client.call(TO, SUM, {}, { data: [Buffer.alloc(200_000)], signal: controller.signal });
    const {
      request: { rpcId },
    } = await peer;
    expect(await pull(rpcId, 0, 1000)).toMatchObject({ status: 0 });
    controller.abort();
    await expect(call).rejects.toMatchObject({ der: 'CANCELED' });
    expect(await pull(rpcId, 1000, 1000)).toMatchObject({ status: CANCELED, data: NOTHING });
  });

  it('arrives as it was although the caller has given up and uses its memory again', async () => {
    const controller = new AbortController();
    const data = Buffer.alloc(8 * 1024 * 1024, 1);
    const call = client.call(TO, SUM, {}, { data: [data], signal: controller.signal }).finally(() => data.fill(2));
    const {
      socket,
      request: { rpcId },
    } = await peer;
    let isWhole = false;
    const piece = pull(rpcId, 0, data.length).finally(() => (isWhole = true));
    // on a busy machine all of it may have come between two looks
    while (socket.received.length === 0 && !isWhole) await new Promise((resolve) => setImmediate(resolve));
    controller.abort();
    await expect(call).rejects.toMatchObject({ der: 'CANCELED' });
    expect((await piece).data.includes(2)).toBe(false);
  });

  it('does not keep a caller that has given up from its error when the peer reads nothing', async () => {
    const controller = new AbortController();
    const call = client.call(TO, SUM, {}, { data: [Buffer.alloc(16 * 1024 * 1024)], signal: controller.signal });
    const {
      socket: { socket },
      request: { rpcId },
    } = await peer;
    void pull(rpcId, 0, 16 * 1024 * 1024);
    socket.pause();
    setTimeout(() => controller.abort(), 100);
    await expect(call).rejects.toMatchObject({ der: 'CANCELED' });
    socket.resume();
  });
});

describe('a handler', () => {
  it.each([1000, 1024 * 1024])('can keep its data of %d bytes from being reused by later requests', async (bytes) => {
    const server = await startServer();
    const client = clientOf(server);
    const kept: Uint8Array[] = [];
    const releases: (() => void)[] = [];
    server.handle(MISSING, async (request) => {
      const data = await request.data();
      kept.push(data);
      releases.push(request.keepData?.(data) as () => void);
      return { output: {} };
    });
    const send = (fill: number) => client.call(TO, MISSING, {}, { data: [Buffer.alloc(bytes, fill)] });
    try {
      await send(1);
      await send(2);
      releases[1]?.();
      await send(3);
      expect(kept.map((data) => sumOf(data) / bytes)).toEqual([1, 3, 3]);
    } finally {
      await client.close();
      await server.close();
    }
  });

  it('sees DER_CANCELED when the caller gave up while its data waited for memory', async () => {
    const server = await startServer({ bulkBudgetBytes: 1024 * 1024 });
    const client = clientOf(server);
    try {
      let release: () => void = () => undefined;
      const gate = new Promise<void>((resolve) => (release = resolve));
      const outcomes: unknown[] = [];
      server.handle(MISSING, async (request) => {
        try {
          outcomes.push(sumOf(await request.data()));
        } catch (error) {
          outcomes.push(isDaosError(error) ? error.der : error);
        }
        await gate;
        return { output: {} };
      });
      const data = [Buffer.alloc(1024 * 1024, 1)];
      const first = client.call(TO, MISSING, {}, { data });
      await until(() => outcomes.length === 1);
      const controller = new AbortController();
      const second = client.call(TO, MISSING, {}, { data, signal: controller.signal });
      const canceled = expect(second).rejects.toMatchObject({ der: 'CANCELED' });
      await until(() => server.serving === 2);
      controller.abort();
      await canceled;
      release();
      await first;
      await until(() => server.serving === 0);
      expect(outcomes).toEqual([1024 * 1024, 'CANCELED']);
      expect(server.bulkBytes).toBe(0);
    } finally {
      await client.close();
      await server.close();
    }
  });
});

describe('memory for data that a client owes', () => {
  const LENGTH = 300_000;
  let server: CartContext;
  let peer: RawClient;
  let answer: () => void;

  beforeEach(async () => {
    server = await startServer();
    const gate = new Promise<void>((resolve) => (answer = resolve));
    // asks for the data, and answers without them
    server.handle(MISSING, async (request) => {
      void request.data();
      await gate;
      return { output: {} };
    });
    peer = await RawClient.connect(server);
    peer.send(helloBytes(), requestBytes(MISSING, {}, NOTHING, LENGTH));
    await peer.frame();
    expect((await peer.frame()).header).toMatchObject({ type: FrameType.BULK_PULL, bulk: 0, value: LENGTH });
    expect(server.bulkBytes).toBe(LENGTH);
  });

  afterEach(async () => {
    peer.close();
    await server.close();
  });

  const piece = (): Buffer =>
    frameBytes(NOTHING, Buffer.alloc(LENGTH, 0xff), (header) => {
      header.type = FrameType.BULK_DATA;
      header.rpcId = 5;
    });

  it('goes back when the request is answered, and data that come later are thrown away', async () => {
    answer();
    expect((await peer.frame()).header).toMatchObject({ type: FrameType.REPLY, rpcId: 5, value: 0 });
    expect(server.bulkBytes).toBe(0);
    peer.send(piece(), requestBytes(SUM, {}, Buffer.of(1, 2)));
    expect((await peer.frame()).header).toMatchObject({ type: FrameType.REPLY, value: 0 });
    // now that it has come, it is due no more
    peer.send(piece());
    await peer.closed;
  });

  it('is used again without harm while the rest of a piece comes', async () => {
    const late = piece();
    await new Promise((resolve) => peer.socket.write(late.subarray(0, LENGTH / 2), resolve));
    const client = clientOf(server);
    // one event loop for all: with this answer, the server has read what was there before
    await client.call(TO, SUM, {});
    answer();
    expect((await peer.frame()).header).toMatchObject({ type: FrameType.REPLY, rpcId: 5 });
    let look: () => void = () => undefined;
    const looking = new Promise<void>((resolve) => (look = resolve));
    let came: Uint8Array | undefined;
    server.handle(PATIENT, async (request) => {
      came = await request.data();
      await looking;
      return { output: { sum: sumOf(came) } };
    });
    const call = client.call(TO, PATIENT, {}, { data: [Buffer.alloc(LENGTH, 1)] });
    await until(() => came !== undefined);
    peer.send(late.subarray(LENGTH / 2), requestBytes(SUM, {}, Buffer.of(1, 2)));
    expect((await peer.frame()).header).toMatchObject({ type: FrameType.REPLY, value: 0 });
    look();
    expect((await call).output.sum).toBe(LENGTH);
    await client.close();
  });
});
