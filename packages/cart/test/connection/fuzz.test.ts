import { createServer, type Server } from 'node:net';

import { DaosError, isDaosError } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { seedsOf, until } from '@daos/gurt/testing';
import { mutate } from '@daos/simulation';

import { BodyReader } from '../../src/wire/body_reader.js';
import { FrameType, HEADER_BYTES, headerChecksum, type FrameHeader } from '../../src/wire/frame.js';
import { FrameParser, type FrameReceiver } from '../../src/wire/frame_parser.js';
import { ERROR_BODY, HELLO, HELLO_REPLY } from '../../src/wire/hello.js';
import { cartClient, defineRpc, f, PROTO_QUERY, URI_LOOKUP, type CartContext, type MessageCodec } from '../../src/index.js';
import { BODY_BYTES_MAX, BULK_BUDGET_BYTES, INLINE_BYTES_MAX } from '../../src/limits.js';
import { SWIM_PING } from '../../src/swim/rpc.js';
import { clientOf, startServer, SUM } from '../helpers.js';
import { frameBytes, helloBytes, RawClient, requestBytes } from '../raw_client.js';

/** Frames per test; more for a soak. */
const ROUNDS = Number(process.env['DAOS_FUZZ_ROUNDS'] ?? 20_000);
const SEEDS = seedsOf('connection/fuzz', 1, { alias: { seed: 'DAOS_FUZZ_SEED' } });
const FRAMES_PER_CONNECTION = 40;
const CONNECTIONS = Math.ceil(ROUNDS / FRAMES_PER_CONNECTION);
const TIMEOUT_MS = 180_000 + ROUNDS;

const TO = { rank: 0, tag: 0 };
const NOTHING = Buffer.alloc(0);

const SAMPLE = { text: 'some text of a request', numbers: [1, -1, 2 ** 40], big: 2n ** 63n, bytes: Buffer.from('key'), flag: true };
/** Answers what it was asked; has a field of every shape. */
const MIRROR = defineRpc({
  name: 'MIRROR',
  module: 0xf2,
  version: 1,
  index: 10,
  request: { text: f.str, numbers: f.array(f.int), big: f.u64, bytes: f.bytes, flag: f.bool },
  reply: { text: f.str, numbers: f.array(f.int), big: f.u64, bytes: f.bytes, flag: f.bool },
});

const PING = {
  updates: [
    { id: 1n, incarnation: 5n, status: 0, delay: 0 },
    { id: 2n, incarnation: 9n, status: 2, delay: 7 },
  ],
};
const REQUESTS = [
  requestBytes(MIRROR, SAMPLE, Buffer.from('data')),
  requestBytes(MIRROR, SAMPLE, Buffer.alloc(50_000, 1)),
  requestBytes(SUM, {}, NOTHING, 200_000),
  requestBytes(SWIM_PING, PING),
  requestBytes(URI_LOOKUP, { group: 'crt_default_group', rank: 0, tag: 1 }),
  requestBytes(PROTO_QUERY, { module: 0xf2, versions: [1, 2, 300] }),
  frameBytes(NOTHING, Buffer.alloc(64), (header) => {
    header.type = FrameType.BULK_DATA;
    header.rpcId = 5;
  }),
];

/** Codecs of what a frame may carry, by its type and opcode. */
const REQUEST_CODECS = new Map<number, MessageCodec<unknown>>(
  [MIRROR, SUM, SWIM_PING, URI_LOOKUP, PROTO_QUERY].map(({ opcode, request }) => [opcode, request]),
);

function codecOf({ type, opcode }: FrameHeader): MessageCodec<unknown> {
  if (type === FrameType.HELLO) return HELLO;
  if (type === FrameType.HELLO_REPLY) return HELLO_REPLY;
  return (type === FrameType.REQUEST ? REQUEST_CODECS.get(opcode) : undefined) ?? ERROR_BODY;
}

/** A frame that was changed on its way; the sender of half of them means it: the checksum fits, mostly the lengths, too. */
function changed(random: Random, frame: Buffer): Buffer {
  const mutant = mutate(random, frame);
  if (mutant.length < HEADER_BYTES || random.below(2) === 0) return mutant;
  const view = new DataView(mutant.buffer, mutant.byteOffset, mutant.length);
  if (random.below(4) > 0) {
    const dataLength = Math.min(new DataView(frame.buffer, frame.byteOffset).getUint32(52, true), mutant.length - HEADER_BYTES);
    view.setUint32(4, mutant.length, true);
    view.setUint32(48, mutant.length - HEADER_BYTES - dataLength, true);
    view.setUint32(52, dataLength, true);
  }
  view.setInt32(60, headerChecksum(view, 0), true);
  return mutant;
}

function pick<T>(random: Random, list: readonly T[]): T {
  return list[random.below(list.length)] as T;
}

/** Frames of a connection, one in three of them changed. */
function conversation(random: Random): Buffer[] {
  const sent: Buffer[] = [random.below(20) === 0 ? changed(random, helloBytes()) : helloBytes()];
  while (sent.length < FRAMES_PER_CONNECTION) {
    const frame = pick(random, REQUESTS);
    sent.push(random.below(3) === 0 ? changed(random, frame) : frame);
  }
  return sent;
}

/** Decodes what the parser hands on, and remembers the most memory that a frame was given. */
class Decoder implements FrameReceiver {
  frames = 0;
  messages = 0;
  bytesMax = 0;
  private readonly reader = new BodyReader();

  landing(header: FrameHeader): Uint8Array | undefined {
    return header.dataLength <= INLINE_BYTES_MAX ? Buffer.allocUnsafe(header.dataLength) : undefined;
  }

  onFrame(header: FrameHeader, buf: Buffer, view: DataView, bodyStart: number, landed: Uint8Array | undefined, isShared: boolean): void {
    this.frames++;
    this.bytesMax = Math.max(this.bytesMax, header.bodyLength, landed?.length ?? 0);
    codecOf(header).read(this.reader.reset(buf, view, bodyStart, bodyStart + header.bodyLength, isShared));
    this.messages++;
  }
}

describe('frames that were changed on their way', () => {
  it.each(SEEDS)(
    'are decoded or refused with DER_PROTO, however they arrive: DAOS_SEED=%d',
    (seed) => {
      const random = seededRandom(seed);
      const decoder = new Decoder();
      for (let round = 0; round < ROUNDS; round++) {
        const parser = new FrameParser(decoder);
        const bytes = Buffer.concat([changed(random, pick(random, REQUESTS)), pick(random, REQUESTS)]);
        const cut = random.below(bytes.length);
        try {
          for (const chunk of [bytes.subarray(0, cut), bytes.subarray(cut)]) {
            if (random.below(2) === 0) parser.feedShared(chunk, chunk.length);
            else parser.feed(chunk);
          }
        } catch (error) {
          if (!isDaosError(error, 'PROTO')) throw error;
        }
      }
      expect(decoder.messages).toBeGreaterThan(ROUNDS / 10);
      expect(decoder.messages).toBeLessThan(decoder.frames);
      expect(decoder.bytesMax).toBeLessThanOrEqual(BODY_BYTES_MAX);
    },
    TIMEOUT_MS,
  );
});

describe('a server', () => {
  let server: CartContext;
  let bystander: CartContext;

  beforeAll(async () => {
    server = await startServer();
    server.handle(MIRROR, ({ input }) => ({ output: input }));
    server.handle(SWIM_PING, () => ({ output: { rc: 0, excludedGroupVersion: 0, updates: [] } }));
    bystander = clientOf(server);
  });

  afterAll(async () => {
    await bystander.close();
    await server.close();
  });

  /** Calls one after the other until the work is over; every one must be answered. */
  async function callDuring(work: Promise<void>): Promise<number> {
    let over = false;
    const end = work.finally(() => (over = true));
    let calls = 0;
    for (; !over; calls++) expect((await bystander.call(TO, MIRROR, SAMPLE)).output).toEqual(SAMPLE);
    await end;
    return calls;
  }

  async function misbehave(random: Random): Promise<void> {
    const peer = await RawClient.connect(server);
    const frames = conversation(random);
    const sentBytes = frames.reduce((sum, { length }) => sum + length, 0);
    peer.send(...frames);
    peer.socket.end();
    for (let open = true; open;) {
      open = await Promise.race([peer.closed.then(() => false), new Promise<boolean>((resolve) => setImmediate(resolve, true))]);
      // beside these bytes, there is a call of the bystander
      if (server.inboundBytes > sentBytes + 1000) throw new Error(`${server.inboundBytes} bytes are held of ${sentBytes}`);
      if (server.bulkBytes > BULK_BUDGET_BYTES) throw new Error(`${server.bulkBytes} bytes were pulled`);
    }
  }

  it.each(SEEDS)(
    'refuses such frames and serves others all the time, and keeps nothing of the bad connections: DAOS_SEED=%d',
    async (seed) => {
      const random = seededRandom(seed + 1);
      const attack = async (): Promise<void> => {
        for (let i = 0; i < CONNECTIONS; i++) await misbehave(random);
      };
      expect(await callDuring(attack())).toBeGreaterThan(CONNECTIONS / 10);
      await until(() => server.serving === 0, 5);
      expect({ bulk: server.bulkBytes, inbound: server.inboundBytes }).toEqual({ bulk: 0, inbound: 0 });
    },
    TIMEOUT_MS,
  );
});

describe('a client', () => {
  let fake: Server;
  let client: CartContext;
  let random: Random;

  const greeting = frameBytes(HELLO_REPLY.encode({ version: 2, versionMin: 1, versionMax: 2, message: '' }), NOTHING, (header) => {
    header.type = FrameType.HELLO_REPLY;
  });

  /** What a server might answer to the call with this id. */
  function answers(rpcId: number): Buffer[] {
    const frame = (type: number, body: Uint8Array, data: Buffer, value = 0): Buffer =>
      frameBytes(body, data, (header) => {
        header.type = type;
        header.rpcId = rpcId;
        header.value = value;
      });
    return [
      frame(FrameType.REPLY, MIRROR.reply.encode(SAMPLE), NOTHING),
      frame(FrameType.REPLY, MIRROR.reply.encode(SAMPLE), Buffer.alloc(50_000)),
      frame(FrameType.REPLY, ERROR_BODY.encode({ message: 'no' }), NOTHING, -1005),
      frame(FrameType.BULK_PULL, NOTHING, NOTHING, 1000),
    ];
  }

  beforeAll(async () => {
    fake = createServer((socket) => {
      socket.on('error', () => undefined);
      let greeted = false;
      socket.on('data', (chunk: Buffer) => {
        if (greeted) {
          const list = answers(chunk.readUInt32LE(16));
          socket.end(Buffer.concat([changed(random, pick(random, list)), pick(random, list)]));
        } else if (random.below(20) === 0) {
          socket.end(changed(random, greeting));
        } else {
          socket.write(greeting);
        }
        greeted = true;
      });
    });
    await new Promise<void>((resolve) => fake.listen(0, '127.0.0.1', resolve));
    client = cartClient();
    const address = fake.address();
    if (address === null || typeof address === 'string') throw new Error('the server does not listen');
    client.setGroup([{ rank: 0, uri: `tcp://127.0.0.1:${address.port}` }]);
  });

  afterAll(async () => {
    await client.close();
    await new Promise((resolve) => fake.close(resolve));
  });

  it.each(SEEDS)(
    'ends every call with what was answered or an error of its own: DAOS_SEED=%d',
    async (seed) => {
      random = seededRandom(seed + 2);
      let answered = 0;
      for (let i = 0; i < CONNECTIONS; i++) {
        try {
          const { output } = await client.call(TO, MIRROR, SAMPLE, { data: [Buffer.alloc(5000)] });
          if (typeof output.text !== 'string' || typeof output.big !== 'bigint') throw new Error('not what was declared');
          answered++;
        } catch (error) {
          if (!(error instanceof DaosError)) throw error;
        }
      }
      expect(answered).toBeGreaterThan(CONNECTIONS / 20);
      expect(answered).toBeLessThan(CONNECTIONS);
    },
    TIMEOUT_MS,
  );
});
