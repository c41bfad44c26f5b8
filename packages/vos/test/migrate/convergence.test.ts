import type { Epoch } from '@daos/common';

import { AggregateFlag, vosShardCopy, vosShardExport, vosShardImport } from '../../src/index.js';
import { A, TxObject, begin, idOf } from '../dtx/dtx_fixture.js';
import { HASHED, TestPool, array, bytes } from '../fixture.js';

const ROUNDS_MAX = 10;

let test: TestPool;
let source: TxObject;
let destination: TxObject;

beforeEach(async () => {
  test = await TestPool.create();
  source = new TxObject(await test.newContainer());
  destination = new TxObject(await test.newContainer());
});
afterEach(() => test.destroy());

/** Prepares a put of the dkey `key`, and returns what commits it. */
async function prepare(replica: TxObject, epoch: Epoch, key: string): Promise<() => Promise<unknown>> {
  const handle = begin(epoch);
  await replica.put(epoch, 'value', handle, { d: bytes(key) });
  return () => replica.container.dtxCommit([idOf(handle)]);
}

async function put(replica: TxObject, epoch: Epoch, key: string): Promise<void> {
  const commit = await prepare(replica, epoch, key);
  await commit();
}

describe('a copy of an object that clients never stop writing', () => {
  /** Each writes the same to both replicas, at `epoch` and at most one more. */
  const writers: Record<string, (epoch: Epoch) => Promise<void>> = {
    'the destination is read between prepare and commit': async (epoch) => {
      await put(source, epoch, `key ${epoch}`);
      const commit = await prepare(destination, epoch, `key ${epoch}`);
      destination.dkeys(1n);
      await commit();
    },
    'the source gets a second update of a key before the commit of the first': async (epoch) => {
      const key = `key ${epoch}`;
      const commits = [await prepare(source, epoch, key), await prepare(source, epoch + 1n, key)];
      source.dkeys(1n);
      for (const commit of commits) await commit();
      await put(destination, epoch, key);
      await put(destination, epoch + 1n, key);
    },
    'the destination has aggregated a hole that was overwritten': async (epoch) => {
      for (const replica of [source, destination]) {
        await replica.update(epoch, [array(A, 0, [0, 4])], [bytes('')]);
        await replica.extent(epoch + 1n, 0, 'data');
      }
      await destination.container.aggregate({ lo: 2n, hi: epoch + 1n }, { flags: AggregateFlag.FORCE_MERGE, valuesOnly: { since: 1n } });
    },
  };

  it.each(Object.entries(writers))('ends after one comparison when %s', async (_, write) => {
    await put(source, 1n, 'old');
    let newest = 1n;
    let rounds = 0;
    await vosShardCopy(destination.container, {
      oid: source.oid,
      flavours: HASHED,
      epoch: 1n,
      settled: 0n,
      now: () => {
        rounds++;
        return newest;
      },
      read: async (request) => {
        if (rounds < ROUNDS_MAX && !request.anchor) {
          await write(newest + 1n);
          newest += 2n;
        }
        return vosShardExport(source.container, request);
      },
      retry: (error) => Promise.reject(error as Error),
    });
    expect(rounds).toBe(1);
    expect(destination.dkeys(newest).sort()).toEqual(source.dkeys(newest).sort());
  });
});

describe('an imported update', () => {
  async function changesByImport(): Promise<number> {
    const { oid } = source;
    const part = await vosShardExport(source.container, { oid, flavours: HASHED, epr: { lo: 3n, hi: 3n }, withoutData: true });
    return (await vosShardImport(destination.container, oid, part)).changes;
  }

  it.each([
    ['akey', 2],
    ['dkey', 2],
    ['object', 3],
  ] as const)('counts as a change where a punch of the %s hid the earlier one', async (level, changes) => {
    for (const replica of [source, destination]) {
      await replica.put(1n, 'first');
      await replica.punch(2n, level);
    }
    await source.put(3n, 'second');
    expect(await changesByImport()).toBe(changes);
    expect(await changesByImport()).toBe(0);
  });
});
