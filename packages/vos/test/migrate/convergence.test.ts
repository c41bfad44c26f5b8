import type { Epoch } from '@daos/common';

import { AggregateFlag, vosShardCopy, vosShardExport, vosShardImport } from '../../src/index.js';
import { A, TxObject, begin, idOf } from '../dtx/dtx_fixture.js';
import { HASHED, TestPool, array, bytes } from '../fixture.js';

const WRITES_MAX = 10;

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

  /** Copies while `write` runs before every read, and returns the ranges of epochs that were read. */
  async function copyDuring(write: (epoch: Epoch) => Promise<void>, hasEarlyWrites: boolean): Promise<string[]> {
    await put(source, 1n, 'old');
    let newest = 1n;
    const next = () => write((newest += 2n) - 1n);
    if (hasEarlyWrites) await next();
    const ranges: string[] = [];
    await vosShardCopy(destination.container, {
      oid: source.oid,
      flavours: HASHED,
      epoch: 1n,
      settled: 0n,
      read: async (request) => {
        if (!request.anchor && ranges.push(`${request.epr.lo}-${request.epr.hi}`) < WRITES_MAX) await next();
        return vosShardExport(source.container, request);
      },
      retry: (error) => Promise.reject(error as Error),
    });
    for (let epoch = 1n; epoch <= newest; epoch++) expect(destination.dkeys(epoch).sort()).toEqual(source.dkeys(epoch).sort());
    return ranges;
  }

  it.each(Object.entries(writers))('takes one pass when %s', async (_, write) => {
    expect(await copyDuring(write, false)).toEqual(['0-1']);
  });

  it.each(Object.entries(writers))('reads the logs of earlier writes once when %s', async (_, write) => {
    expect(await copyDuring(write, true)).toEqual(['0-1', expect.stringMatching(/^2-[23]$/)]);
  });

  it.each([
    ['the last akey of a dkey', (epoch: Epoch) => `key ${epoch}`, A],
    ['an akey beside one that is not copied yet', () => 'old', bytes('other')],
  ])('reads the deferred effects once when clients keep punching %s', async (_, keyAt, a) => {
    const punch = async (epoch: Epoch) => {
      const where = { oid: source.oid, flavours: HASHED, flags: 0, dkey: bytes(keyAt(epoch)) };
      for (const { container } of [source, destination]) {
        await container.update({ ...where, epoch, iods: [array(a, 1, [0, 1])], values: [bytes('x')] });
        await container.punch({ ...where, epoch: epoch + 1n, akeys: [a] });
      }
    };
    expect(await copyDuring(punch, true)).toEqual(['0-1', '2-3', '5-7']);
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
