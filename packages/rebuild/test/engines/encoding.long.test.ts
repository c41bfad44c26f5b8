import { IodType, PoolProp, type Epoch, type Iod } from '@daos/common';
import { dcContCreateSnapshot, type DcCont } from '@daos/container/dc';
import { seededRandom } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import { dcObjFetch, dcObjQueryKey, dcObjUpdate, type DcObject } from '@daos/object/dc';
import type { DcPool } from '@daos/pool/dc';
import { dsPoolSvcSetProp } from '@daos/pool/ds';

import { codedContainer, codedObject, loseEngine, stopAndExclude } from './coded.js';
import { Engines } from './engines.js';

const CELL_BYTES = 4096;
const STRIPES = 6;
const BYTES = STRIPES * 2 * CELL_BYTES;
const PIECE_BYTES = 3000;
const DKEY = Buffer.from('dkey');
const AKEY = Buffer.from('log');
const RECLAIM_DISABLED = 0n;
const RECLAIM_TIME = 4n;

const part = (idx: number, nr: number): Iod => ({
  akey: AKEY,
  type: IodType.ARRAY,
  size: 1,
  recxs: [{ idx: BigInt(idx), nr: BigInt(nr) }],
});

describe('an erasure-coded log of small records', () => {
  const engines = new Engines();
  let pool: DcPool;
  let cont: DcCont;
  let obj: DcObject;
  const setReclaim = (value: bigint) => dsPoolSvcSetProp(engines.engine(0).xs, engines.svc, [{ number: PoolProp.RECLAIM, value }]);

  beforeAll(async () => {
    await engines.start(5);
    // until the unencoded size has been measured
    await setReclaim(RECLAIM_DISABLED);
    pool = await engines.connect();
    cont = await codedContainer(pool, CELL_BYTES);
    obj = codedObject(cont, 1);
  }, 180_000);
  afterAll(() => engines.stop(), 180_000);

  /** Bytes that all shards of the object have of it. */
  async function storedBytes(): Promise<number> {
    let bytes = 0;
    for (const { rank, shard } of obj.placesOf(0)) {
      const unit = { oid: obj.oid, shard, layoutVersion: cont.objectVersion };
      const content = await engines.content(rank, 0, cont.uuid, unit, [0xffff_ffff_ffff_fffen]);
      // copies are below 2^40, where the probe looks; parity is not
      for (const [, nr] of content.join().matchAll(/\d+\+(\d+)@/g)) bytes += Number(nr);
    }
    return bytes;
  }

  it('takes the space of its parity after a while, in the background, and nobody sees when', async () => {
    const random = seededRandom(7);
    const bytes = random.bytes(BYTES);
    for (let at = 0; at < BYTES; at += PIECE_BYTES) {
      const nr = Math.min(PIECE_BYTES, BYTES - at);
      await dcObjUpdate(obj, DKEY, [part(at, nr)], [bytes.subarray(at, at + nr)]);
    }
    const snapshot: { epoch: Epoch; bytes: Buffer } = { epoch: await dcContCreateSnapshot(cont), bytes: Buffer.from(bytes) };
    const changed = random.bytes(100);
    bytes.set(changed, 5000);
    await dcObjUpdate(obj, DKEY, [part(5000, 100)], [changed]);
    const { maxEpoch } = await dcObjQueryKey(obj, 0, {});
    const expectAll = async (): Promise<void> => {
      for (const { epoch, bytes: wanted } of [{ epoch: undefined, bytes }, snapshot]) {
        const [found] = await dcObjFetch(obj, DKEY, [part(0, BYTES)], [Buffer.alloc(BYTES)], { epoch });
        expect(Buffer.from(found?.data ?? []).equals(wanted)).toBe(true);
      }
    };
    // first each byte is twice there, then copies are left of the stripe alone that was changed after the snapshot, as they were written
    expect(await storedBytes()).toBe(2 * BYTES);
    // clients are busy all the time
    await setReclaim(RECLAIM_TIME);
    await until(async () => {
      await expectAll();
      return (await storedBytes()) <= BYTES + 2 * CELL_BYTES + PIECE_BYTES;
    }, 50);
    // a file would have this time
    expect((await dcObjQueryKey(obj, 0, {})).maxEpoch).toBe(maxEpoch);
    await expectAll();
    for (const rank of [4, 3]) await loseEngine(engines, pool, rank, expectAll);
    await stopAndExclude(engines, pool, 2);
    await expectAll();
  }, 300_000);
});
