import { spoilDurableWrites } from '@daos/gurt/testing';

import { IndexKey } from '../../src/layout/index_key.js';
import { TestUmem, keyOf } from './umem_fixture.js';

let test: TestUmem;

afterEach(() => test.destroy());

const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

describe('an index that LMDB gives up, since the header of its file could not be written', () => {
  it.each([false, true])(
    'is read meanwhile, goes on by itself, and has all that was acknowledged (checksums: %s)',
    async (hasChecksums) => {
      test = await TestUmem.create({ hasChecksums });
      test.put('old', 'yes');
      await test.umem.durable();
      await test.umem.absorb();
      expect(spoilDurableWrites(test.paths.index)).toBe(1);
      test.put('new', 'yes');
      await test.umem.durable();
      const state = { isAbsorbed: false };
      const absorbed = test.umem.absorb().then(() => (state.isAbsorbed = true));
      const end = new IndexKey().space(0x61);
      while (!state.isAbsorbed) {
        expect(test.get('old')).toBe('yes');
        await nextTurn();
        expect([...test.umem.range({ from: keyOf('old'), to: end })]).toHaveLength(1);
        await nextTurn();
        expect(test.umem.findLast(keyOf('a'), end)?.value).toEqual(new Uint8Array(Buffer.from('yes')));
        await nextTurn();
      }
      await absorbed;
      expect(test.types().filter((type) => type === 'checkpointDone')).toHaveLength(2);
      expect(test.types()).not.toContain('failed');
      await test.umem.close();
      await test.open();
      expect([test.get('old'), test.get('new')]).toEqual(['yes', 'yes']);
    },
  );
});
