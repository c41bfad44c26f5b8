import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';

import { seededRandom } from '@daos/gurt';

import { DigestPool } from '../src/body/digest_pool.js';

const DATA = Buffer.from(seededRandom(1).bytes(6 << 20));

async function digest(pool: DigestPool, data: Buffer, pieceBytes: number, size: number | undefined) {
  const digester = await pool.begin(['MD5', 'SHA256', 'CRC32'], size);
  const piece = Buffer.alloc(pieceBytes);
  for (let at = 0; at < data.length; at += pieceBytes) await digester.update(piece.subarray(0, data.copy(piece, 0, at, at + pieceBytes)));
  const [md5, sha256, crc] = await digester.end();
  return [md5?.toString('hex'), sha256?.toString('hex'), crc?.readUInt32BE()];
}

const expected = (data: Buffer) => [...['md5', 'sha256'].map((name) => createHash(name).update(data).digest('hex')), crc32(data)];

it('digests concurrent streams of any length, whose buffers are reused', async () => {
  const pool = new DigestPool();
  const random = seededRandom(2);
  const streams = [0, 1, 100_000, 1 << 20, DATA.length, ...Array.from({ length: 15 }, () => random.below(3 << 20))].map((length) =>
    DATA.subarray(DATA.length - length),
  );
  const digests = streams.map((data, i) => digest(pool, data, 1000 + random.below(2 << 20), i % 2 === 0 ? data.length : undefined));
  expect(await Promise.all(digests)).toEqual(streams.map(expected));
});

it('is not held up by streams that stall', async () => {
  const pool = new DigestPool();
  const stalled = await Promise.all(Array.from({ length: 100 }, () => pool.begin(['MD5'], undefined)));
  for (const digester of stalled) await digester.update(DATA.subarray(0, 1000));
  expect(await digest(pool, DATA, 65_536, DATA.length)).toEqual(expected(DATA));
  await Promise.all(stalled.map((digester) => digester.end()));
});
