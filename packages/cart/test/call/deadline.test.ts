import { createServer, type Server } from 'node:net';

import { Hlc, unixMsToHlc } from '@daos/common';
import { seedsOf } from '@daos/gurt/testing';
import fc from 'fast-check';

import { checkDeadline, DEADLINE_GRACE_MS, timeLeftMs, wireTime } from '../../src/wire/deadline.js';
import { FrameFlag, FrameType, WIRE_VERSION, WIRE_VERSION_MIN, type FrameHeader } from '../../src/wire/frame.js';
import { FrameParser } from '../../src/wire/frame_parser.js';
import { HELLO_REPLY } from '../../src/wire/hello.js';
import { cartClient, cartListen, defineRpc, type CartContext, type RpcDef } from '../../src/index.js';
import { PeerClock } from '../../src/connection/peer_clock.js';
import { ECHO, MISSING } from '../helpers.js';
import { frameBytes, helloBytes, RawClient } from '../raw_client.js';

const INPUT = { text: 'x', replyBytes: 0 };
const OLD = { versionMin: WIRE_VERSION_MIN, versionMax: WIRE_VERSION_MIN, pid: 1, host: 'old' };

function request(change: (header: FrameHeader) => void): Buffer {
  return frameBytes(ECHO.request.encode(INPUT), Buffer.alloc(0), (header) => {
    header.type = FrameType.REQUEST;
    header.opcode = ECHO.opcode;
    header.rpcId = 5;
    change(header);
  });
}

describe('a deadline on the wire', () => {
  it.each(seedsOf('call/deadline', 1))('leaves what was left when it was sent, whatever the time: DAOS_SEED=%d', (seed) => {
    fc.assert(
      fc.property(fc.integer({ min: 0, max: 5_000_000_000_000 }), fc.integer({ min: 1, max: 3_600_000 }), (nowMs, timeoutMs) => {
        const deadline = wireTime(nowMs + timeoutMs + DEADLINE_GRACE_MS);
        expect(timeLeftMs(deadline, wireTime(nowMs))).toBe(timeoutMs);
        expect(() => checkDeadline(deadline, wireTime(nowMs + timeoutMs + DEADLINE_GRACE_MS), 'X')).not.toThrow();
        expect(() => checkDeadline(deadline, wireTime(nowMs + timeoutMs + DEADLINE_GRACE_MS + 1), 'X')).toThrow(
          expect.objectContaining({ der: 'TIMEDOUT' }),
        );
      }),
      { seed },
    );
  });

  it('leaves at least a millisecond and at most the longest timeout', () => {
    expect(timeLeftMs(9000 + DEADLINE_GRACE_MS, 9000)).toBe(1);
    expect(timeLeftMs(9000, 9000)).toBe(1);
    expect(timeLeftMs(2 ** 31 - 1, 0)).toBe(3_600_000);
    expect(timeLeftMs(undefined, 9000)).toBe(Infinity);
  });

  it('is told in the clock of the receiver, of which the largest estimate counts', () => {
    const clock = new PeerClock();
    clock.observe(unixMsToHlc(1_700_000_000_000), 1000);
    expect(clock.wallMs(1500)).toBeCloseTo(1_700_000_000_500, -1);
    clock.observe(unixMsToHlc(1_700_000_002_000), 9000);
    expect(clock.wallMs(1500)).toBeCloseTo(1_700_000_000_500, -1);
    clock.observe(unixMsToHlc(1_700_000_009_000), 9000);
    expect(clock.wallMs(9000)).toBeCloseTo(1_700_000_009_000, -1);
    const unknown = new PeerClock();
    unknown.observe(0n, 5);
    const beforeMs = Date.now();
    const wallMs = unknown.wallMs(performance.now());
    // Date.now() is rounded down
    expect(Math.abs(wallMs - beforeMs)).toBeLessThanOrEqual(Date.now() - beforeMs + 2);
  });
});

describe('a server', () => {
  let server: CartContext;
  let served: number;

  beforeEach(async () => {
    served = 0;
    server = await cartListen({ host: '127.0.0.1', port: 0, tag: 0, rank: 0, hlc: new Hlc() });
    server.handle(ECHO, ({ input }) => {
      served++;
      return { output: { text: input.text, dataLength: 0 } };
    });
  });

  afterEach(() => server.close());

  async function peerOf(hello: Parameters<typeof helloBytes>[0]): Promise<RawClient> {
    const peer = await RawClient.connect(server);
    peer.send(helloBytes(hello));
    const reply = await peer.frame();
    expect(reply.header.value).toBe(0);
    return peer;
  }

  it('answers DER_TIMEDOUT, and runs no handler, when the deadline of a request has passed', async () => {
    const peer = await peerOf(undefined);
    const now = Date.now();
    for (const [deadlineMs, status] of [
      [now - 1000, -1011],
      [now - 3_000_000, -1011],
      [now + 60_000, 0],
    ] as const) {
      peer.send(
        request((header) => {
          header.value = wireTime(deadlineMs);
        }),
      );
      expect((await peer.frame()).header).toMatchObject({ rpcId: 5, value: status });
    }
    expect(served).toBe(1);
    peer.close();
  });

  it('serves a request without deadline', async () => {
    const peer = await peerOf(undefined);
    peer.send(
      request((header) => {
        header.value = wireTime(Date.now() - 60_000);
        header.flags = FrameFlag.NO_TIMEOUT;
      }),
    );
    expect((await peer.frame()).header).toMatchObject({ value: 0 });
    peer.close();
  });

  it('serves a client of the version before, whose requests tell the time left and have no flags', async () => {
    const peer = await RawClient.connect(server);
    peer.send(helloBytes(OLD));
    const { header, body } = await peer.frame();
    expect(header.value).toBe(0);
    expect(HELLO_REPLY.decode(body)).toMatchObject({ version: WIRE_VERSION_MIN, versionMax: WIRE_VERSION });
    for (const timeLeft of [1, 1000, 3_600_000]) {
      peer.send(
        request((old) => {
          old.version = WIRE_VERSION_MIN;
          old.value = timeLeft;
        }),
      );
      const reply = await peer.frame();
      expect(reply.header).toMatchObject({ version: WIRE_VERSION_MIN, flags: 0, value: 0 });
      expect(ECHO.reply.decode(reply.body).text).toBe('x');
    }
    peer.close();
  });
});

/** Answers the greeting as a server of one wire version, stamps `hlc`, and keeps the requests that come. */
async function fakeServer(version: number, hlc: bigint): Promise<{ server: Server; uri: string; requests: FrameHeader[] }> {
  const requests: FrameHeader[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    const parser = new FrameParser({
      landing: (header) => Buffer.alloc(header.dataLength),
      onFrame(header) {
        const isHello = header.type === FrameType.HELLO;
        if (!isHello) requests.push(Object.assign(Object.create(Object.getPrototypeOf(header) as object) as FrameHeader, header));
        const body = isHello ? HELLO_REPLY.encode({ version, versionMin: 1, versionMax: version, message: '' }) : MISSING.reply.encode({});
        const { rpcId } = header;
        socket.write(
          frameBytes(body, Buffer.alloc(0), (reply) => {
            reply.type = isHello ? FrameType.HELLO_REPLY : FrameType.REPLY;
            reply.rpcId = rpcId;
            reply.hlcHigh = Number(hlc >> 32n) | 0;
            reply.hlcLow = Number(hlc & 0xffff_ffffn) | 0;
          }),
        );
      },
    });
    socket.on('data', (chunk: Buffer) => parser.feed(chunk));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  const port = typeof address === 'object' && address ? address.port : 0;
  return { server, uri: `ofi+tcp://127.0.0.1:${port}`, requests };
}

describe('a client', () => {
  const FOREVER = defineRpc({ name: 'FOREVER', module: 0xf2, version: 1, index: 9, request: {}, reply: {}, features: { noTimeout: true } });

  async function send(version: number, hlc: bigint, rpc: RpcDef<object, unknown>, timeoutMs: number): Promise<FrameHeader> {
    const { server, uri, requests } = await fakeServer(version, hlc);
    const client = cartClient();
    client.setGroup([{ rank: 0, uri }]);
    await client.call({ rank: 0, tag: 0 }, rpc, {}, { timeoutMs });
    await client.close();
    await new Promise((resolve) => server.close(resolve));
    const [header] = requests;
    if (!header) throw new Error('no request came');
    return header;
  }

  it('refuses a timeout that is no number: the call would never end', async () => {
    const client = cartClient();
    await expect(client.call({ rank: 0, tag: 0 }, MISSING, {}, { timeoutMs: NaN })).rejects.toMatchObject({ der: 'INVAL' });
    await client.close();
  });

  it('tells a server of the version before the time left, and sends it no flags', async () => {
    const startedMs = performance.now();
    const header = await send(1, 0n, MISSING, 20_000);
    expect(header).toMatchObject({ version: 1, flags: 0 });
    expect(header.value).toBeGreaterThanOrEqual(20_000 - (performance.now() - startedMs));
    expect(header.value).toBeLessThanOrEqual(20_000);
    expect(await send(1, 0n, FOREVER, 5)).toMatchObject({ version: 1, flags: 0, value: 3_600_000 });
  });

  it("tells a server of this version the deadline in that server's time", async () => {
    const aheadMs = 86_400_000;
    const startedMs = Date.now();
    const header = await send(WIRE_VERSION, unixMsToHlc(startedMs + aheadMs), MISSING, 20_000);
    expect(header).toMatchObject({ version: WIRE_VERSION, flags: 0 });
    const left = timeLeftMs(header.value, wireTime(Date.now() + aheadMs));
    // the time that has passed counts twice: the server's clock looks late by as much
    expect(left).toBeGreaterThanOrEqual(20_000 - 2 * (Date.now() - startedMs + 2));
    expect(left).toBeLessThanOrEqual(20_000);
    expect(await send(WIRE_VERSION, 0n, FOREVER, 5)).toMatchObject({ flags: FrameFlag.NO_TIMEOUT });
  });
});
