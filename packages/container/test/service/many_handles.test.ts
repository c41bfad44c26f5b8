import { DaosError, uuidGenerate, uuidToBytes, type Uuid } from '@daos/common';
import { encodeU32, poolEvict } from '@daos/pool/ds';
import { ContOpenFlag } from '@daos/container/rpc';
import { rdbStringKey, RDB_ROOT, type RdbTx } from '@daos/rdb';

import { ContKey, PATH_CONT_HANDLES, contHandlesPath, contPath } from '../../src/ds/layout.js';
import { findHandle, handleEncode } from '../../src/ds/records.js';
import { PoolUser } from '../pool_user.js';
import { ALICE, ContFixture } from '../service_fixture.js';

const { RO, RW, EX, EVICT_ALL: EVICT_OTHERS } = ContOpenFlag;
const CLIENTS = 1500;
const EVICT_ALL = { handles: [], destroy: false, force: false, recursive: false };

describe('closing handles', () => {
  let fixture: ContFixture;
  let alice: PoolUser;

  beforeEach(async () => {
    fixture = new ContFixture();
    await fixture.create();
    alice = await PoolUser.connect(fixture, ALICE);
  });
  afterEach(() => fixture.remove());

  /** As if so many more clients had connected to the pool, and opened the container. */
  async function addClients(count: number, container: Uuid, handle: Uuid): Promise<void> {
    const pathHandles = [rdbStringKey('handles')];
    await fixture.poolService.change(async (tx: RdbTx) => {
      const pool = tx.lookup(pathHandles, uuidToBytes(alice.poolHandle));
      const opened = findHandle(tx, handle);
      if (!pool || !opened) throw new Error('nothing to copy');
      for (let i = 0; i < count; i++) {
        const [poolHandle, contHandle] = [uuidGenerate(), uuidGenerate()];
        tx.update(pathHandles, uuidToBytes(poolHandle), pool);
        tx.update(PATH_CONT_HANDLES, uuidToBytes(contHandle), handleEncode({ ...opened, poolHandle }));
        tx.update(contHandlesPath(container), uuidToBytes(contHandle), Buffer.of(1));
      }
      tx.update(RDB_ROOT, rdbStringKey('nhandles'), encodeU32(count + 1));
      tx.update(contPath(container), ContKey.NHANDLES, encodeU32(count + 1));
    });
  }

  /** Transactions that something takes. */
  async function transactions(run: () => Promise<unknown>): Promise<number> {
    const before = fixture.poolService.database.info().lastIndex;
    await run();
    return fixture.poolService.database.info().lastIndex - before;
  }

  it('evicts any number of clients: one transaction has no room for all of them', async () => {
    const { under } = await alice.open(await alice.create('home'), RW);
    await addClients(CLIENTS, under.container, under.handle);
    const count = await transactions(async () => {
      expect(await poolEvict(fixture.poolService, fixture.op(), EVICT_ALL)).toBe(CLIENTS + 1);
    });
    expect(count).toBeGreaterThan(CLIENTS / 1024);
    const again = await PoolUser.connect(fixture, ALICE);
    expect((await again.open(under.container, RO)).info.handleCount).toBe(1);
  });

  it('counts right when an exclusive open evicts many others', async () => {
    const { under } = await alice.open(await alice.create('home'), RW);
    await addClients(CLIENTS, under.container, under.handle);
    fixture.targets.failure = new DaosError('IO', 'rank 0');
    await expect(alice.open(under.container, EX | EVICT_OTHERS)).rejects.toMatchObject({ der: 'IO' });
    const { under: exclusive, info } = await alice.open(under.container, EX | EVICT_OTHERS);
    expect(info.handleCount).toBe(1);
    expect((await fixture.query(exclusive)).handleCount).toBe(1);
    await addClients(CLIENTS, exclusive.container, exclusive.handle);
    expect(await transactions(() => alice.destroy(under.container, true))).toBeGreaterThan(1 + CLIENTS / 1024);
    expect(await fixture.list()).toEqual([]);
  });
});
