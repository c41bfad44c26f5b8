import { createServer, type AddressInfo, type Socket } from 'node:net';

import { Hlc } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { cartClient, cartListen, defineOneWayRpc, defineRpc, f, SECRET_BYTES, type CartContext, type Impostor } from '../../src/index.js';
import { PrimaryGroup } from '../../src/group/primary_group.js';
import { HELLO_REPLY, helloSelf } from '../../src/wire/hello.js';
import { FrameFlag, FrameType } from '../../src/wire/frame.js';
import { clientOf, ECHO, startServer } from '../helpers.js';
import { frameBytes, helloBytes, RawClient } from '../raw_client.js';

const SECRET = Buffer.alloc(SECRET_BYTES, 1);
const TO = { rank: 0, tag: 0 };
const HELLO = { text: 'hello', replyBytes: 0 };

/** An order that one engine gives another. */
const ORDER = defineRpc({ name: 'ORDER', module: 0xf2, version: 1, index: 20, callers: 'servers', request: {}, reply: { from: f.int } });
const HINT = defineOneWayRpc({ name: 'HINT', module: 0xf2, version: 1, index: 21, callers: 'servers', request: {} });

/** What a program does that calls itself an engine: it sets a rank. */
function claimant(server: CartContext, rank: number, secret?: Buffer): CartContext {
  const group = new PrimaryGroup();
  group.setSelf(rank);
  const client = cartClient({ group, ...(secret && { secret }) });
  client.setGroup([{ rank: 0, uri: server.uri }]);
  return client;
}

describe('an engine of a system with a secret', () => {
  const impostors: Impostor[] = [];
  let server: CartContext;
  let orders = 0;
  const open: CartContext[] = [];
  const keep = (context: CartContext) => (open.push(context), context);

  beforeEach(async () => {
    impostors.length = orders = 0;
    server = keep(await startServer({ secret: SECRET, onImpostor: (impostor) => impostors.push(impostor) }));
    server.handle(ORDER, ({ srcRank }) => {
      orders++;
      return { output: { from: srcRank ?? -1 } };
    });
    server.handleOneWay(HINT, () => void orders++);
  });
  afterEach(() => Promise.all(open.splice(0).map((context) => context.close())));

  it('takes orders of engines that have it, on all their calls, and knows their rank', async () => {
    const engine = keep(claimant(server, 1, SECRET));
    const replies = await Promise.all(Array.from({ length: 20 }, () => engine.call(TO, ORDER, {})));
    expect(new Set(replies.map(({ output }) => output.from))).toEqual(new Set([1]));
    expect(impostors).toEqual([]);
  });

  it('serves clients, but takes no orders of them', async () => {
    const client = keep(clientOf(server));
    expect((await client.call(TO, ECHO, HELLO)).output.text).toBe('hello');
    await expect(client.call(TO, ORDER, {})).rejects.toThrow(/DER_NO_PERM.*ORDER is restricted to servers, but was sent by/);
    await client.call(TO, HINT, {});
    await client.call(TO, ECHO, HELLO);
    expect(orders).toBe(0);
  });

  it('refuses whatever a program asks that only says that it is an engine, and tells of it once', async () => {
    const impostor = keep(claimant(server, 1));
    await expect(impostor.call(TO, ORDER, {})).rejects.toThrow(/DER_NO_PERM.*claims to be rank 1 but failed to authenticate/);
    await expect(impostor.call(TO, ECHO, HELLO)).rejects.toThrow(/DER_NO_PERM/);
    expect(orders).toBe(0);
    expect(impostors).toEqual([{ rank: 1, peer: expect.stringContaining(`pid ${process.pid}`) as string }]);
  });

  it('refuses an engine with the secret of another system', async () => {
    const stranger = keep(claimant(server, 1, Buffer.alloc(SECRET_BYTES, 2)));
    await expect(stranger.call(TO, ORDER, {})).rejects.toThrow(/DER_NO_PERM.*but failed to authenticate/);
    expect(impostors).toMatchObject([{ rank: 1 }]);
  });

  it('is unreachable as the rank whose address it has taken over, and reports no impostor', async () => {
    const engine = keep(claimant(server, 1, SECRET));
    engine.setGroup([{ rank: 2, uri: server.uri }]);
    await expect(engine.call({ ...TO, rank: 2 }, ORDER, {})).rejects.toThrow(/DER_UNREACH.*address of rank 2 now belongs to rank 0/);
    expect(impostors).toEqual([]);
  });

  it('does not take a proof for another rank, nor one that was heard before', async () => {
    const heard = await hear(server);
    const replay = await RawClient.connect(server);
    replay.send(heard.hello);
    await replay.frame();
    replay.send(heard.proof);
    expect((await replay.frame()).header.value).toBeLessThan(0);
    await replay.closed;
    expect(impostors).toMatchObject([{ rank: 1 }]);

    // on the connection that was proven to be rank 1's
    heard.socket.write(
      frameBytes(ORDER.request.encode({}), Buffer.alloc(0), (header) => {
        header.type = FrameType.REQUEST;
        header.opcode = ORDER.opcode;
        header.srcRank = 2;
        header.flags = FrameFlag.NO_TIMEOUT;
      }),
    );
    expect((await heard.answer()).header.value).toBeLessThan(0);
    expect(orders).toBe(0);
    await heard.end();
  });

  it('waits with its proof until it has joined, and callers wait with it', async () => {
    const starting = keep(await cartListen({ host: '127.0.0.1', port: 0, tag: 0, hlc: new Hlc(), closedAtFirst: true }));
    starting.handle(ORDER, ({ srcRank }) => ({ output: { from: srcRank ?? -1 } }));
    const engine = keep(claimant(starting, 1, SECRET));
    const reply = engine.call(TO, ORDER, {});
    await new Promise((resolve) => setTimeout(resolve, 50));
    starting.setRank(0);
    starting.setSecret(SECRET);
    starting.open();
    expect((await reply).output.from).toBe(1);
  });

  it('does not send anything to who listens in the place of another engine', async () => {
    let received = Buffer.alloc(0);
    const fake = createServer((socket) => {
      socket.on('error', () => undefined);
      socket.on('data', (chunk) => {
        received = Buffer.concat([received, chunk]);
        const { versionMin, versionMax } = helloSelf();
        socket.write(
          frameBytes(HELLO_REPLY.encode({ version: versionMax, versionMin, versionMax, message: '' }), Buffer.alloc(0), (header) => {
            header.type = FrameType.HELLO_REPLY;
          }),
        );
      });
    });
    await new Promise<void>((resolve) => fake.listen(0, '127.0.0.1', resolve));
    const engine = keep(claimant(server, 1, SECRET));
    engine.setGroup([{ rank: 0, uri: `ofi+tcp://127.0.0.1:${(fake.address() as AddressInfo).port}` }]);
    await expect(engine.call(TO, ECHO, { text: 'confidential', replyBytes: 0 })).rejects.toThrow(
      /DER_UNREACH.*the peer at the address of rank 0 failed to authenticate/,
    );
    expect(received.length).toBeGreaterThan(0);
    expect(received.toString()).not.toContain('confidential');
    await new Promise((resolve) => fake.close(resolve));
  });

  it('believes engines without it as long as proofs are optional, then has them prove who they are', async () => {
    const late = keep(await startServer());
    late.handle(ORDER, ({ srcRank }) => ({ output: { from: srcRank ?? -1 } }));
    const other = keep(claimant(server, 1));
    const engine = keep(claimant(late, 2, SECRET));
    await expect(engine.call(TO, ORDER, {})).rejects.toThrow(/DER_UNREACH.*the peer at .* failed to authenticate/);

    server.setSecret(SECRET, { isProofOptional: true });
    engine.setSecret(SECRET, { isProofOptional: true });
    expect((await other.call(TO, ORDER, {})).output.from).toBe(1);
    expect((await engine.call(TO, ORDER, {})).output.from).toBe(2);

    late.setSecret(SECRET, { isProofOptional: true });
    other.setSecret(SECRET, { isProofOptional: true });
    for (const context of [server, late, engine]) context.setSecret(SECRET);
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect((await other.call(TO, ORDER, {})).output.from).toBe(1);
    expect((await engine.call(TO, ORDER, {})).output.from).toBe(2);
    await expect(keep(claimant(server, 3)).call(TO, ORDER, {})).rejects.toThrow(/DER_NO_PERM/);
    expect(impostors).toMatchObject([{ rank: 3 }]);
  });

  it('answers a greeting of an older version, which brings no nonce', async () => {
    const old = await RawClient.connect(server);
    old.send(helloBytes());
    expect(await old.frame()).toMatchObject({ header: { value: 0, dataLength: 0 } });
    old.close();
  });
});

/** An engine's greeting and proof as somebody hears them who passes everything on. */
async function hear(server: CartContext) {
  const parts: Buffer[] = [];
  let toServer: RawClient | undefined;
  let toEngine: Socket | undefined;
  const relay = createServer((socket) => {
    toEngine = socket.on('error', () => undefined);
    void (async () => {
      toServer = await RawClient.connect(server);
      const peer = toServer;
      socket.on('data', (chunk) => {
        parts.push(chunk);
        peer.send(chunk);
      });
      // the replies to HELLO and to PROOF
      for (let i = 0; i < 2; i++) {
        const { header, body, data } = await peer.frame();
        socket.write(frameBytes(body, data, (copy) => Object.assign(copy, header)));
      }
    })();
  });
  await new Promise<void>((resolve) => relay.listen(0, '127.0.0.1', resolve));
  const engine = claimant(server, 1, SECRET);
  engine.setGroup([{ rank: 0, uri: `ofi+tcp://127.0.0.1:${(relay.address() as AddressInfo).port}` }]);
  const call = engine.call(TO, ECHO, HELLO).catch(() => undefined);
  await until(() => parts.length >= 3, 5);
  const [hello, proof] = parts;
  const peer = toServer!;
  // the answer to the call
  await peer.frame();
  toEngine?.removeAllListeners('data');
  relay.close();
  return {
    hello: hello!,
    proof: proof!,
    socket: peer.socket,
    answer: () => peer.frame(),
    end: async () => {
      peer.close();
      await engine.close();
      await call;
    },
  };
}
