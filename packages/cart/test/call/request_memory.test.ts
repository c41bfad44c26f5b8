import { defineRpc, f } from '../../src/index.js';
import { clientOf, MISSING, startServer, sumOf } from '../helpers.js';

const KEEP = defineRpc({
  name: 'KEEP',
  module: 0xf2,
  version: 1,
  index: 11,
  request: { key: f.bytes },
  reply: { key: f.bytes, sum: f.int },
});
const TO = { rank: 0, tag: 0 };
const CALLS = 60;

describe('what came in one read with other requests', () => {
  it('stays as it was: data until its handler is through, byte strings for as long as they are kept', async () => {
    const server = await startServer();
    const kept: Uint8Array[] = [];
    let release: () => void = () => undefined;
    const allCame = new Promise<void>((resolve) => (release = resolve));
    server.handle(KEEP, async (request) => {
      const { key } = request.input;
      const data = await request.data();
      if (kept.push(key) === CALLS) release();
      await allCame;
      return { output: { key, sum: sumOf(data) } };
    });
    const client = clientOf(server);
    // from less than a block of the pool to more than a read brings
    const call = (i: number): Promise<{ output: { key: Uint8Array; sum: number } }> =>
      client.call(TO, KEEP, { key: Buffer.alloc(1 + i, i) }, { data: [Buffer.alloc(1 + i * 700, i)] });
    const first = await Promise.all(Array.from({ length: CALLS }, (_, i) => call(i)));
    await Promise.all(Array.from({ length: CALLS }, (_, i) => call(CALLS - i)));
    for (const [i, { output }] of first.entries()) {
      expect(Buffer.from(output.key)).toEqual(Buffer.alloc(1 + i, i));
      expect(output.sum).toBe(i * (1 + i * 700));
    }
    const lengths = kept.map((key) => key.length).sort((a, b) => a - b);
    expect(lengths.slice(0, 4)).toEqual([1, 2, 2, 3]);
    for (const key of kept) expect(Buffer.from(key)).toEqual(Buffer.alloc(key.length, key.length - 1));
    await client.close();
    await server.close();
  });

  it('can be sent back', async () => {
    const server = await startServer();
    server.handle(MISSING, async (request) => ({ output: {}, data: [await request.data()] }));
    const client = clientOf(server);
    await Promise.all(
      Array.from({ length: CALLS }, async (_, i) => {
        const sent = Buffer.alloc([1000, 60_000, 300_000][i % 3] ?? 0, i);
        const { data } = await client.call(TO, MISSING, {}, { data: [sent] });
        expect(sent.equals(data)).toBe(true);
      }),
    );
    await client.close();
    await server.close();
  });
});
