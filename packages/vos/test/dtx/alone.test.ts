import { rm, mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';

import { uuidGenerate } from '@daos/common';

import { vosPoolCreate, vosPoolOpen, type DtxHandle, type VosContainer, type VosPool } from '../../src/index.js';
import { MIB, bytes, testRoot } from '../fixture.js';
import { TxObject, begin, idOf } from './dtx_fixture.js';

const uuid = uuidGenerate();
const containerUuid = uuidGenerate();
const alone = (epoch: bigint): DtxHandle => begin(epoch, { isSolo: true });

let root: string;
let dir: string;
let pool: VosPool;
let container: VosContainer;
let object: TxObject;

async function open(): Promise<void> {
  pool = await vosPoolOpen({ dir, uuid });
  container = pool.containerOpen(containerUuid);
  object = new TxObject(container);
}

beforeEach(async () => {
  root = await mkdtemp(join(testRoot(), 'vos-alone-'));
  dir = join(root, 'shard');
  await vosPoolCreate({ dir, uuid, scmBytes: 16 * MIB, nvmeBytes: 4 * MIB });
  pool = await vosPoolOpen({ dir, uuid });
  await pool.containerCreate(containerUuid);
  await pool.close();
  await open();
});
afterEach(async () => {
  await pool.close();
  await rm(root, { recursive: true, force: true });
});

describe('an update of one target alone', () => {
  it.each(['a new key', 'an array'])('restarts when a transaction has read at a later epoch: %s', async (what) => {
    const put = (epoch: bigint): Promise<void> =>
      what === 'an array' ? object.extent(epoch, 0, 'abc', alone(epoch)) : object.put(epoch, 'new', alone(epoch));
    if (what === 'an array') await put(5n);
    else await object.put(5n, 'other', alone(5n), { d: bytes('other') });
    const reader = begin(20n, { modificationCount: 0 });
    if (what === 'an array') expect(await object.getExtent(20n, 0, 3, reader)).toBe('abc');
    else expect(await object.get(20n, reader)).toBe('');
    await expect(put(19n)).rejects.toThrow('DER_TX_RESTART');
    await put(21n);
  });

  it('stays when a transaction is aborted that had made the key before', async () => {
    const other = begin(10n);
    await object.put(10n, 'first', other);
    await object.put(20n, 'second', alone(20n));
    await container.dtxAbort(idOf(other));
    expect([await object.get(15n), await object.get(25n)]).toEqual(['', 'second']);
  });

  it('is made once, however many come at a time, also over a restart', async () => {
    const handles = Array.from({ length: 5000 }, (_, i) => alone(BigInt(i + 1)));
    await Promise.all(handles.map((handle, i) => object.put(handle.epoch, `${i}`, handle, { d: bytes(`dkey ${i % 7}`) })));
    await pool.close();
    await open();
    while (!container.dtxReindexCommitted());
    expect(container.query().dtxCommitted).toBe(5000);
    for (const i of [0, 4095, 4096, 4999])
      expect(container.dtxCheck(idOf(handles[i] as DtxHandle))).toMatchObject({ epoch: BigInt(i + 1) });
    const again = begin(6000n, { id: idOf(handles[4096] as DtxHandle), isSolo: true });
    await expect(object.put(6000n, 'again', again)).rejects.toThrow('DER_ALREADY');
  });
});
