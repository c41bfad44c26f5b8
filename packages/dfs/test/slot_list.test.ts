import type { DaosObject, Transaction } from '@daos/client';
import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { SlotList, type Slot } from '../src/keyspace/versions/slot_list.js';
import { newStamp } from '../src/keyspace/versions/version_id.js';

const TX = {} as Transaction;

/** One dkey. */
function tableOf(values: Map<string, Uint8Array>): DaosObject {
  const fetch = async (_tx: unknown, _dkey: unknown, iods: { akey: string }[]) =>
    iods.map(({ akey }) => ({ size: values.get(akey)?.length ?? 0, data: values.get(akey) }));
  return {
    fetch,
    fetchMany: async (_dkeys: unknown, iods: { akey: string }[]) => [await fetch(TX, '', iods)],
    update: (_tx: unknown, _dkey: unknown, iods: { akey: string; value: Buffer }[]) =>
      iods.forEach(({ akey, value }) => values.set(akey, value)),
    punchAkeys: (_tx: unknown, _dkey: unknown, akeys: string[]) => akeys.forEach((akey) => values.delete(akey)),
    punchDkey: () => values.clear(),
  } as unknown as DaosObject;
}

const read = async (values: Map<string, Uint8Array>) => (await SlotList.read(tableOf(values), ['k'], TX))[0]!;

it.each(seedsOf('slot_list', 3))('keeps the order of a list through additions and removals (seed %i)', async (seed) => {
  const random = seededRandom(seed);
  const values = new Map<string, Uint8Array>();
  const model: Slot[] = [];
  for (let step = 0; step < 600 || model.length > 0; step++) {
    const list = await read(values);
    for (let changes = 1 + random.below(2); changes > 0; changes--) {
      if (step < 600 && random.below(3) > 0) model.unshift(await list.push(newStamp('k', false)));
      else
        for (const slot of model.splice([0, model.length - 1, random.below(model.length + 1)][random.below(3)]!, 1))
          await list.remove(slot);
    }
    await list.save(TX);
    const [from, count] = [random.below(model.length + 1), 1 + random.below(100)];
    const stored = await read(values);
    expect(await stored.below(model[from - 1]?.position, count)).toEqual(model.slice(from, from + count));
    expect([stored.newest, stored.hasOne]).toEqual([model[0], model.length === 1]);
  }
  expect(values.size).toBe(0);
});

it('reads version 1, with a chunk, and refuses a later one', async () => {
  const [first, second] = ['aa'.repeat(16), 'bb'.repeat(16)];
  const sample = { head: `0103${first}2100000000000000${second}`, index: '1f00000000000000', '1f': `2000000000000000${first}` };
  const values = new Map(Object.entries(sample).map(([akey, hex]) => [akey, Buffer.from(hex, 'hex')]));
  const list = await read(values);
  expect([list.nullAddress, await list.below(undefined, 5)]).toEqual([
    first,
    [
      { position: 33n, address: second },
      { position: 32n, address: first },
    ],
  ]);
  values.get('head')![0] = 2;
  await expect(read(values)).rejects.toThrow(/later release/);
});
