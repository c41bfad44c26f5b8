import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

import { until } from '@daos/gurt/testing';
import { MemoryMailbox, unmapSharedMemory } from '@daos/native/internal';

import { defineRpc, f, type CartContext } from '../../src/index.js';
import { INLINE_BYTES_MAX } from '../../src/limits.js';
import { parseTicket } from '../../src/provider/sockets/memory_exchange.js';
import { MAPPED_BYTES, SLOT_BYTES, SlotRegion } from '../../src/provider/sockets/slot_region.js';
import { ShareStep } from '../../src/sharing/sharing.js';
import { FrameType, HelloFlag, type FrameHeader } from '../../src/wire/frame.js';
import { SUM, sumOf } from '../helpers.js';
import { frameBytes, helloBytes, RawClient, requestBytes } from '../raw_client.js';
import { FILL, mappingCount, MIB, startFillServer } from './fixture.js';

const NOTHING = Buffer.alloc(0);
const TIMEOUT_MS = 60_000;
/** The id of `requestBytes`. */
const RPC_ID = 5;
const SUM_TWICE = defineRpc({ name: 'SUM_TWICE', module: 0xf2, version: 1, index: 32, request: {}, reply: { sums: f.array(f.int) } });

/** Node.js cannot hold the memory's descriptor. Prints a line when its mailbox is open, and then the result of each attempt. */
const TRUNCATE = `
import errno, fcntl, mmap, os, socket, sys
mailbox = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
mailbox.bind('\\0' + sys.argv[1])
print('open', flush=True)
memory = int.from_bytes(mailbox.recvmsg(64, socket.CMSG_LEN(4))[1][0][2], sys.byteorder)
sys.stdin.read()
for attempt in (
    lambda: os.ftruncate(memory, 0),
    lambda: os.open(f'/proc/self/fd/{memory}', os.O_RDWR | os.O_TRUNC),
    lambda: os.ftruncate(memory, 1 << 40),
    lambda: fcntl.fcntl(memory, fcntl.F_ADD_SEALS, fcntl.F_SEAL_WRITE),
    lambda: mmap.mmap(memory, 0).madvise(mmap.MADV_REMOVE),
):
    try:
        attempt()
        print('done')
    except OSError as error:
        print(errno.errorcode[error.errno])`;

let server: CartContext;
let cleanups: (() => void)[];

function stepBytes(step: number, ticket: Uint8Array = NOTHING): Buffer {
  return frameBytes(NOTHING, ticket, (header) => Object.assign(header, { type: FrameType.SHARE, value: step }));
}

/** A piece of a request's data that is said to be in shared memory. */
function pieceBytes(fields: Partial<FrameHeader>): Buffer {
  return frameBytes(NOTHING, NOTHING, (header) => Object.assign(header, { type: FrameType.BULK_DATA, rpcId: RPC_ID }, fields));
}

async function greet(over: 'tcp' | 'unix' = 'unix'): Promise<{ raw: RawClient; flags: number }> {
  const raw = await RawClient.connect(server, over);
  cleanups.push(() => raw.close());
  raw.send(helloBytes());
  return { raw, flags: (await raw.frame()).header.flags };
}

async function ask(raw: RawClient, step: number, ticket?: Uint8Array): Promise<number> {
  raw.send(stepBytes(step, ticket));
  return (await raw.frame()).header.value;
}

/** Obtains memory, without accepting it yet. */
async function obtain(raw: RawClient): Promise<ArrayBuffer> {
  const ticket = randomBytes(32);
  const { name, token } = parseTicket(ticket);
  const mailbox = new MemoryMailbox(name);
  cleanups.push(() => mailbox.close());
  expect(await ask(raw, ShareStep.REQUEST, ticket)).toBe(ShareStep.GRANT);
  const memory = mailbox.receive(token, MAPPED_BYTES);
  cleanups.push(() => unmapSharedMemory(memory));
  return memory;
}

async function share(): Promise<{ raw: RawClient; bytes: Buffer; region: SlotRegion }> {
  const { raw } = await greet();
  const memory = await obtain(raw);
  raw.send(stepBytes(ShareStep.ACCEPT));
  return { raw, bytes: Buffer.from(memory), region: new SlotRegion(memory, 'client') };
}

function read(raw: RawClient, value: number, bytes = MIB): ReturnType<RawClient['frame']> {
  raw.send(requestBytes(FILL, { bytes, value }, NOTHING, 0, TIMEOUT_MS));
  return raw.frame();
}

/** Sends a request with 1 MiB of data, and waits until the server pulls it. */
async function beginWrite(raw: RawClient, rpc: typeof SUM | typeof SUM_TWICE = SUM): Promise<void> {
  raw.send(requestBytes(rpc, {}, NOTHING, MIB, TIMEOUT_MS));
  expect((await raw.frame()).header.type).toBe(FrameType.BULK_PULL);
}

async function expectDisconnected(raw: RawClient): Promise<void> {
  await raw.closed;
  expect([raw.received.length, server.bulkBytes]).toEqual([0, 0]);
  expect((await read((await share()).raw, 1)).header.slots).toBe(0b1111);
}

beforeEach(async () => {
  cleanups = [];
  server = await startFillServer({ tag: 0 });
});

afterEach(async () => {
  for (const cleanup of cleanups) cleanup();
  await server.close();
  expect(mappingCount()).toBe(0);
});

describe('a server that shares memory', () => {
  it('sends the frames of earlier releases to a client that ignores the offer', async () => {
    const { raw, flags } = await greet();
    const { header, data } = await read(raw, 3);
    expect([flags, header.slots, sumOf(data)]).toEqual([HelloFlag.SHARES_MEMORY, 0, 3 * MIB]);
  });

  it('neither offers nor grants it over TCP', async () => {
    const { raw, flags } = await greet('tcp');
    expect(flags).toBe(0);
    raw.send(stepBytes(ShareStep.REQUEST, randomBytes(32)));
    await expectDisconnected(raw);
  });

  it.each([0, 31, 32, 200])('refuses a ticket of %d bytes that names no mailbox, and keeps the connection', async (length) => {
    const { raw } = await greet();
    expect([await ask(raw, ShareStep.REQUEST, randomBytes(length)), mappingCount()]).toEqual([ShareStep.END, 0]);
    expect(sumOf((await read(raw, 3)).data)).toBe(3 * MIB);
  });

  it('writes nothing to the memory before the client has accepted it', async () => {
    const { raw } = await greet();
    const memory = await obtain(raw);
    expect(sumOf((await read(raw, 3)).data)).toBe(3 * MIB);
    expect(sumOf(new Uint8Array(memory))).toBe(0);
  });

  it("shows no client another's bytes, while that is connected or afterwards", async () => {
    const first = await share();
    await read(first.raw, 0xaa);
    const second = await share();
    first.raw.close();
    await until(() => mappingCount() === 3);
    const third = await share();
    await read(second.raw, 1, MIB - 1);
    await read(third.raw, 2, SLOT_BYTES + 1);
    expect([first, second, third].map(({ bytes }) => sumOf(bytes))).toEqual([0xaa * MIB, MIB - 1, 2 * (SLOT_BYTES + 1)]);
  });

  it('gives a handler data that does not change when the client rewrites the memory', async () => {
    const { raw, bytes, region } = await share();
    server.handle(SUM_TWICE, async (request) => {
      const data = await request.data();
      const before = sumOf(data);
      bytes.fill(9);
      return { output: { sums: [before, sumOf(data)] } };
    });
    await beginWrite(raw, SUM_TWICE);
    raw.send(pieceBytes({ slots: region.put([Buffer.alloc(MIB, 1)]), dataLength: MIB }));
    expect(SUM_TWICE.reply.decode((await raw.frame()).body)).toEqual({ sums: [MIB, MIB] });
  });

  it('replies over the socket to a client that frees no slots, or marks all as used', async () => {
    const [idle, lying] = [await share(), await share()];
    const slots: number[] = [];
    for (let i = 0; i < 5; i++) slots.push((await read(idle.raw, 1)).header.slots);
    expect(slots).toEqual([0xf, 0xf0, 0xf00, 0xf000, 0]);
    lying.bytes.fill(0xff);
    expect(sumOf((await read(lying.raw, 3)).data)).toBe(3 * MIB);
  });

  it('survives a client that tries to truncate the memory, and discards its pages', async () => {
    const ticket = randomBytes(32);
    const child = spawn('python3', ['-c', TRUNCATE, parseTicket(ticket).name], { stdio: ['pipe', 'pipe', 'inherit'] });
    cleanups.push(() => child.kill());
    const lines: string[] = [];
    const output = createInterface(child.stdout).on('line', (line) => lines.push(line));
    await once(output, 'line');
    const { raw } = await greet();
    expect(await ask(raw, ShareStep.REQUEST, ticket)).toBe(ShareStep.GRANT);
    raw.send(stepBytes(ShareStep.ACCEPT));
    expect((await read(raw, 1)).header.slots).toBe(0xf);
    child.stdin.end();
    await once(output, 'close');
    expect(lines).toEqual(['open', 'EPERM', 'EPERM', 'EPERM', 'EPERM', 'done']);
    expect((await read(raw, 1)).header.slots).toBe(0xf0);
    await beginWrite(raw);
    raw.send(pieceBytes({ slots: 0xf000, dataLength: MIB }));
    expect(SUM.reply.decode((await raw.frame()).body)).toEqual({ sum: 0, length: MIB });
  });
});

describe('a server closes the connection of a client', () => {
  it.each<[string, Partial<FrameHeader>]>([
    ['too few slots', { slots: 0b111 }],
    ['too many slots', { slots: 0b11111 }],
    ['an offset that was not pulled', { bulk: MIB }],
    ['a shorter length than was pulled', { dataLength: MIB - 1 }],
    ['a length beyond the memory', { slots: 0xffff, dataLength: 16 * MIB }],
    ['the id of no request', { rpcId: RPC_ID + 1 }],
    ['the type of a request', { type: FrameType.REQUEST }],
    ['the type of a request, and the length of inline data', { type: FrameType.REQUEST, slots: 1, dataLength: INLINE_BYTES_MAX }],
  ])('that sends a piece with %s', async (_, fields) => {
    const { raw } = await share();
    await beginWrite(raw);
    raw.send(pieceBytes({ slots: 0b1111, dataLength: MIB, ...fields }));
    await expectDisconnected(raw);
  });

  it.each<[string, (raw: RawClient) => Promise<unknown>]>([
    ['without memory', () => Promise.resolve()],
    ['before it has accepted the memory', obtain],
    [
      'after it has returned the memory',
      async (raw) => {
        await obtain(raw);
        raw.send(stepBytes(ShareStep.ACCEPT));
        await ask(raw, ShareStep.END);
      },
    ],
  ])('that names slots %s', async (_, prepare) => {
    const { raw } = await greet();
    await prepare(raw);
    await beginWrite(raw);
    raw.send(pieceBytes({ slots: 0b1111, dataLength: MIB }));
    await expectDisconnected(raw);
  });

  it('that requests a second region', async () => {
    const { raw } = await share();
    raw.send(stepBytes(ShareStep.REQUEST, randomBytes(32)));
    await expectDisconnected(raw);
  });

  it.each([ShareStep.GRANT, ShareStep.ACCEPT, ShareStep.END, 99])('that begins with step %d', async (step) => {
    const { raw } = await greet();
    raw.send(stepBytes(step));
    await expectDisconnected(raw);
  });
});
