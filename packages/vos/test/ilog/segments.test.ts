import { uuidGenerate, type Uuid } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { byTier, itLong, seedsOf } from '@daos/gurt/testing';

import { stateOf } from '../../src/container.js';
import { IncarnationLog } from '../../src/ilog/incarnation_log.js';
import { viewOf } from '../../src/layout/bytes.js';
import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { LayoutVersion, superblockRead, superblockWrite } from '../../src/shard/superblock.js';
import { vosPoolUpgradeLayout } from '../../src/index.js';
import type { Umem } from '../../src/umem/umem.js';
import { TestObject, TestPool } from '../fixture.js';
import { AKEY, DKEY, cycle, expectCycles } from './cycles.js';

let test: TestPool;
let uuid: Uuid;
let object: TestObject;
let umem: Umem;
let loggedBytes = 0;

function openObject() {
  object = new TestObject(test.pool.containerOpen(uuid));
  ({ umem } = stateOf(object.container).store);
}

async function cycles(first: number, last: number) {
  for (let n = first; n <= last; n++) await cycle(object, n);
}

function segments() {
  const from = new IndexKey().space(Space.LOG_SEGMENT);
  return [...umem.range({ from, to: new IndexKey().space(Space.LOG_SEGMENT).toPrefixEnd() })].length;
}

describe('a key that is created and punched repeatedly', () => {
  beforeEach(async () => {
    test = await TestPool.create({}, { onLogWrite: ({ bytes }) => (loggedBytes += bytes) });
    uuid = uuidGenerate();
    await test.pool.containerCreate(uuid);
    openObject();
  });

  afterEach(() => test.destroy());

  itLong('logs no more for its 2,000th cycle than for its 100th', async () => {
    const bytesOf = async (first: number) => {
      const before = loggedBytes;
      await cycles(first, first + 95);
      return loggedBytes - before;
    };
    await cycles(1, 100);
    const early = await bytesOf(101);
    await cycles(197, 2000);
    expect(await bytesOf(2001)).toBeLessThan(1.1 * early);
  });

  it('has its history after a crash, also with a late write into an old segment', async () => {
    await cycles(1, 9);
    await cycles(11, 200);
    await cycle(object, 10);
    await test.crash();
    openObject();
    await expectCycles(object, 200);
  });

  it('loses the segments of what aggregation removes', async () => {
    await cycles(1, 300);
    await object.updateSingle(4000n, DKEY, AKEY, 'last');
    const before = segments();
    await object.container.aggregate({ lo: 0n, hi: 1507n });
    await test.reopen();
    openObject();
    await expectCycles(object, 300, 151);
    expect([segments() > 0, segments() < 0.6 * before]).toEqual([true, true]);
    await object.container.aggregate({ lo: 0n, hi: 4000n });
    expect([await object.fetchSingle(4000n, DKEY, AKEY), segments()]).toEqual(['last', 0]);
  });

  it.each(['aggregated', 'destroyed'])('leaves no segment when its container is %s', async (how) => {
    await cycles(1, 300);
    expect(segments()).toBeGreaterThan(30);
    if (how === 'aggregated') await object.container.aggregate({ lo: 0n, hi: 4000n });
    object.container.close();
    if (how === 'destroyed') await test.pool.containerDestroy(uuid);
    await test.pool.settled();
    expect(segments()).toBe(0);
  });

  it('gets segments only when its shard is upgraded from layout 3', async () => {
    const path = `${test.dir}/superblock`;
    await test.pool.close();
    await superblockWrite(path, { ...(await superblockRead(path)), layoutVersion: LayoutVersion.CHECKSUMS });
    await test.open();
    openObject();
    await cycles(1, 100);
    expect(segments()).toBe(0);
    await test.pool.close();
    await vosPoolUpgradeLayout(test.dir);
    await test.open();
    openObject();
    await cycles(101, 103);
    expect(segments()).toBeGreaterThan(0);
    await test.reopen();
    openObject();
    await expectCycles(object, 103);
  });
});

it.each(seedsOf('ilog/segments', byTier({ quick: 2, long: 20 })))(
  'a log reads back from its head and segments after random changes (seed %d)',
  (seed) => {
    const random = seededRandom(seed);
    const stored = new Map<number, Uint8Array>();
    const store = {
      put: (ordinal: number, bytes: Uint8Array) => void stored.set(ordinal, bytes),
      remove: (ordinal: number) => void stored.delete(ordinal),
    };
    let log = new IncarnationLog();
    for (let step = 0; step < 300; step++) {
      for (let changes = 1 + random.below(3); changes > 0; changes--) {
        const at = random.below(log.count || 1);
        const entry = log.count > 0 ? log.entry(at) : undefined;
        const write = {
          epoch: BigInt(1 + random.below(60)),
          minor: 1 + random.below(3),
          isPunch: random.below(2) === 0,
          owner: random.below(3),
        };
        const choice = entry ? random.below(7) : 6;
        if (choice === 0) log.removeAt(at);
        else if (choice === 1) log.removeAt(log.count - 1);
        else if (choice === 2) log.dropPunch(entry!.epoch);
        else if (choice === 3 && entry!.owner > 0) log.persist(entry!.epoch, entry!.owner);
        else if (choice === 4) log.merge({ epoch: write.epoch, owner: 0, updateMinor: write.minor, punchMinor: random.below(4) });
        else if (log.mayWrite(write)) log.write(write);
      }
      const entriesEach = 1 + random.below(3);
      if (log.needsSegments(entriesEach)) log.storeSegments(store, entriesEach);
      const head = new Uint8Array(log.encodedBytes);
      log.encode(viewOf(head), 0);
      const segments = Array.from({ length: stored.size }, (_, ordinal) => stored.get(ordinal)!);
      const read = IncarnationLog.decode(head, 0, log.countField, viewOf(head), segments);
      const isPlain = log.count > 0 && log.entries().every(({ owner, punchMinor }) => owner === 0 && punchMinor === 0);
      expect([read.entries(), read.isPlainAt(99n), log.isPlainAt(99n)]).toEqual([log.entries(), isPlain, isPlain]);
      expect(IncarnationLog.newestEpoch(viewOf(head), 0, log.countField)).toBe(log.entries().at(-1)?.epoch);
      expect(stored.size > 0).toBe(IncarnationLog.isSegmented(log.countField));
      if (random.below(4) === 0) log = read;
    }
  },
);
