import { MURMUR_BYTES, murmur128 } from '../../src/layout/murmur.js';
import { HASHED, NEWEST, TestObject, TestPool, bytes } from '../fixture.js';

/** Made to have one hash: the second half takes back what the first half changed. */
const SAME = [
  '010000000700000063000000e80300008e2aa65953793b6779b41a5bf82a973c',
  '020000000800000063000000e9030000bd57d553a5ee0218d6f12da1234f0a3b',
  '030000000900000063000000ea030000f3c09188356926f98b46c8756e5ac79a',
].map((hex) => Buffer.from(hex, 'hex')) as [Buffer, Buffer, Buffer];

describe('keys with one hash', () => {
  it('have it', () => {
    const hashes = SAME.map((key) => {
      const hash = Buffer.alloc(MURMUR_BYTES);
      murmur128(key, hash, 0);
      return hash.toString('hex');
    });
    expect(new Set(hashes).size).toBe(1);
  });

  it('are told apart, as dkeys and as akeys, also when one of them is deleted, and after a restart', async () => {
    const test = await TestPool.create();
    try {
      const object = new TestObject(await test.newContainer());
      const { uuid } = object.container;
      const where = { oid: object.oid, flavours: HASHED };
      const seen = async (): Promise<string[]> => {
        const found: string[] = [];
        for (const dkey of SAME) for (const akey of SAME) found.push(await object.fetchSingle(9n, dkey, akey));
        return found;
      };
      for (const [i, dkey] of SAME.entries()) for (const [k, akey] of SAME.entries()) await object.updateSingle(1n, dkey, akey, `${i}${k}`);
      expect(await seen()).toEqual(['00', '01', '02', '10', '11', '12', '20', '21', '22']);
      await object.container.keyDelete({ ...where, dkey: SAME[0] });
      await object.container.keyDelete({ ...where, dkey: SAME[1], akey: SAME[1] });
      const left = ['', '', '', '10', '', '12', '20', '21', '22'];
      expect(await seen()).toEqual(left);
      await test.reopen();
      object.container = test.pool.containerOpen(uuid);
      expect(await seen()).toEqual(left);
      await object.updateSingle(2n, SAME[0], bytes('a'), 'again');
      expect(await object.fetchSingle(9n, SAME[0], bytes('a'))).toBe('again');
      expect(await seen()).toEqual(left);
      expect(object.container.listDkeys({ ...where, epr: NEWEST, limit: 9 }).items).toHaveLength(3);
    } finally {
      await test.destroy();
    }
  });
});
