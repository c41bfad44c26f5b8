import { ObjectType, generateOid, objectClassParse } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { USAGE_PER_KEY_BYTES, usageShareOf } from '../src/usage/usage.js';
import { TestObject, TestPool, bytes, unitOid } from './fixture.js';

let test: TestPool;

beforeEach(async () => {
  test = await TestPool.create();
});
afterEach(() => test.destroy());

describe('the use of a container', () => {
  it.each(seedsOf('usage', 5))('is within its bounds after every modification, and exact after a count (seed %d)', async (seed) => {
    const random = seededRandom(seed);
    const container = await test.newContainer();
    /** By object, dkey and akey: the size of a single value, or the indexes of an array that hold data. */
    const model = new Map<string, number | Set<number>>();
    const dkeys = new Set<string>();
    const expected = (): number =>
      [...model.values()].reduce<number>((sum, value) => sum + (typeof value === 'number' ? value : value.size), 0) +
      (model.size + dkeys.size) * (USAGE_PER_KEY_BYTES + 1);
    for (let epoch = 1n; epoch <= 400n; epoch++) {
      const [o, d] = [random.below(2), String(random.below(3))];
      const object = new TestObject(container, unitOid(o));
      const [kind, from, count] = [random.below(40), random.below(3000), 1 + random.below(40)];
      if (kind < 2) {
        await object.punch(epoch, kind === 0 ? undefined : bytes(d));
        for (const keys of [model, dkeys])
          for (const key of keys.keys()) if (key.startsWith(kind === 0 ? `${o}` : `${o}${d}`)) keys.delete(key);
      } else if (kind < 8) {
        await object.updateSingle(epoch, bytes(d), bytes('s'), 'v'.repeat(count * 200));
        model.set(`${o}${d}s`, count * 200);
      } else {
        const cells = (model.get(`${o}${d}a`) ?? new Set()) as Set<number>;
        if (kind < 12) await object.punchArray(epoch, bytes(d), bytes('a'), from, count);
        else await object.updateArray(epoch, bytes(d), bytes('a'), from, 'v'.repeat(count));
        for (let at = from; at < from + count; at++) cells[kind < 12 ? 'delete' : 'add'](at);
        model.set(`${o}${d}a`, cells);
      }
      if (kind >= 2) dkeys.add(`${o}${d}`);
      expect(container.usage.lowBytes).toBeLessThanOrEqual(expected());
      expect(container.usage.highBytes).toBeGreaterThanOrEqual(expected());
      if (epoch % 100n === 50n) await container.aggregate({ lo: 0n, hi: epoch });
      if (epoch % 20n > 0n) continue;
      expect(await container.countUsage()).toBe(expected());
      expect([container.usage.lowBytes, container.usage.highBytes]).toEqual([expected(), expected()]);
    }
    container.close();
  });

  it('is unknown after a restart, until a count that writes may run beside', async () => {
    const first = await test.newContainer();
    const write = (object: TestObject, n: number) => object.updateSingle(BigInt(n + 1), bytes(`${1000 + n}`), bytes('a'), 'value');
    await Promise.all(Array.from({ length: 500 }, (_, n) => write(new TestObject(first), n)));
    const keyBytes = 2 * USAGE_PER_KEY_BYTES + 10;
    expect(first.usage).toMatchObject({ isCounted: true, lowBytes: 500 * keyBytes, highBytes: 500 * keyBytes });
    first.close();

    const container = (await test.reopen()).containerOpen(first.uuid);
    expect(container.usage.isCounted).toBe(false);
    await Promise.all([container.countUsage(), ...Array.from({ length: 100 }, (_, n) => write(new TestObject(container), 500 + n))]);
    expect(container.usage.lowBytes).toBeLessThanOrEqual(600 * keyBytes);
    expect(container.usage.highBytes).toBeGreaterThanOrEqual(600 * keyBytes);
    expect([container.usage.isCounted, await container.countUsage()]).toEqual([true, 600 * keyBytes]);
    container.close();
  });

  it.each([
    ['S1', 1],
    ['RP_3G1', 1 / 3],
    ['EC_4P2G1', 4 / 6],
  ])('charges a shard of class %s the share %d', (name, share) => {
    const space = { targetCount: 8, domainCount: 8, redundancyFactor: 0, hints: 0 };
    const oid = generateOid({ user: { hi: 0n, lo: 1n }, type: ObjectType.ARRAY, classId: objectClassParse(name)!.id, ...space });
    expect(usageShareOf(oid)).toBe(share);
  });
});
