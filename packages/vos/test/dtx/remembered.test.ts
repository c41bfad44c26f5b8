import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { EPOCH_MAX, uuidGenerate } from '@daos/common';
import { itLong } from '@daos/gurt/testing';

import { vosPoolCreate, vosPoolOpen, type DtxId, type VosContainer, type VosPool } from '../../src/index.js';
import { MIB, testRoot } from '../fixture.js';
import { overlaySteps } from '../umem/overlay_steps.js';
import { TxObject, begin, idOf } from './dtx_fixture.js';

const uuid = uuidGenerate();
const containerUuid = uuidGenerate();

let root: string;
let dir: string;
let seconds: number;
let pool: VosPool;
let container: VosContainer;
let object: TxObject;

async function open(): Promise<void> {
  pool = await vosPoolOpen({ dir, uuid, nowSeconds: () => seconds });
  container = pool.containerOpen(containerUuid);
  object = new TxObject(container);
}

beforeEach(async () => {
  root = await mkdtemp(join(testRoot(), 'vos-remembered-'));
  dir = join(root, 'shard');
  seconds = 1000;
  await vosPoolCreate({ dir, uuid, scmBytes: 4 * MIB, nvmeBytes: 4 * MIB });
  pool = await vosPoolOpen({ dir, uuid });
  await pool.containerCreate(containerUuid);
  await pool.close();
  await open();
});
afterEach(async () => {
  await pool.close();
  await rm(root, { recursive: true, force: true });
});

/** A modification of this target alone. */
async function write(epoch: bigint, value: string): Promise<DtxId> {
  const handle = begin(epoch, { isSolo: true });
  await object.put(epoch, value, handle);
  return idOf(handle);
}

describe('a modification of one target that is sent again', () => {
  it('is refused with DER_ALREADY, also over a restart, and so never made over a newer one', async () => {
    const ids = [await write(10n, 'first'), await write(20n, 'second')];
    await write(30n, 'newest');
    const again = async (id: DtxId): Promise<void> => object.put(40n, 'again', begin(40n, { id, isSolo: true }));
    for (const id of ids) await expect(again(id)).rejects.toThrow('DER_ALREADY');
    await pool.close();
    await open();
    while (!container.dtxReindexCommitted());
    for (const id of ids) await expect(again(id)).rejects.toThrow('DER_ALREADY');
    expect(container.dtxCheck(ids[0] as DtxId)).toMatchObject({ state: 'committed', epoch: 10n });
    expect(await object.get(EPOCH_MAX)).toBe('newest');
  });

  it('is known for two minutes, then forgotten by those that follow', async () => {
    const id = await write(10n, 'first');
    seconds += 119;
    await write(20n, 'second');
    expect(container.dtxCheck(id).state).toBe('committed');
    seconds += 2;
    await write(30n, 'third');
    expect(() => container.dtxCheck(id)).toThrow('DER_NONEXIST');
    expect(container.query()).toMatchObject({ dtxCommitted: 2, dtxNewestForgotten: 10n });
    await pool.close();
    await open();
    seconds += 200;
    // the rows of before are read back by the first, and forgotten with it
    await write(40n, 'fourth');
    expect(container.query()).toMatchObject({ dtxCommitted: 1, dtxNewestForgotten: 30n });
  });

  itLong('costs the same to forget, however many were forgotten before', async () => {
    const WRITES = 600;
    let epoch = 10n;
    const writeSome = async (): Promise<void> => {
      for (let i = 0; i < WRITES; i++) await write(epoch++, 'value');
    };
    await writeSome();
    seconds += 121;
    const stop = overlaySteps.watch();
    try {
      overlaySteps.count = 0;
      await writeSome();
      expect(container.query().dtxCommitted).toBeLessThanOrEqual(WRITES);
      expect(overlaySteps.count).toBeLessThan(WRITES);
    } finally {
      stop();
    }
  });
});
