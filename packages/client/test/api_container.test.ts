import { f, messageCodec } from '@daos/cart';
import {
  DaosError,
  EPOCH_MAX,
  ObjectType,
  contStatusUnpack,
  isDaosError,
  objectIdToString,
  uuidGenerate,
  type Epoch,
  type Recx,
} from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import { jest } from '@jest/globals';

import type { ClientContainer } from '../src/container/container.js';
import { daosInit, type Container, type Daos, type Pool } from '../src/index.js';
import type { ClientSystem } from '../src/system.js';
import { StandaloneSystem } from './harness/standalone_system.js';

const recx = (idx: number, nr: number): Recx => ({ idx: BigInt(idx), nr: BigInt(nr) });
const der = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'none',
    (error: unknown) => {
      if (isDaosError(error)) return error.der;
      throw error;
    },
  );
async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

/** The behaviours that DAOS's own management, pool, container and snapshot tests check, on one real engine with two targets. */
describe('pool and container API', () => {
  let system: StandaloneSystem;
  let daos: Daos;
  let pool: Pool;
  let cont: Container;
  let label = 0;

  beforeAll(async () => {
    system = await StandaloneSystem.start();
    daos = await daosInit({ agentDir: system.agentDir });
    pool = await daos.poolConnect('tank');
  });
  afterAll(async () => {
    await daos.close();
    await system.remove();
  });

  beforeEach(async () => {
    cont = await pool.contOpen(await pool.contCreate({ label: `c${label++}` }), { mode: 'rw' });
  });
  afterEach(() => cont.close());

  describe('the system and its pools', () => {
    it('has a name, a provider and ranks, which a client knows until it is closed (DER_UNINIT)', async () => {
      const other = await daosInit({ agentDir: system.agentDir });
      expect(other.systemInfo()).toMatchObject({ name: 'daos_server', provider: 'ofi+tcp', rankUris: [{ rank: 0 }] });
      await other.close();
      expect(() => other.systemInfo()).toThrow(/DER_UNINIT/);
    });

    it('are listed with label and replicas', async () => {
      expect(await daos.poolList()).toEqual([{ uuid: pool.uuid, label: 'tank', serviceRanks: [0] }]);
    });

    it('are connected to by label or UUID; an unknown one is DER_NONEXIST, a second disconnect DER_NO_HDL', async () => {
      const same = await daos.poolConnect(pool.uuid);
      await same.close();
      expect(await der(same.close())).toBe('NO_HDL');
      for (const unknown of ['ocean', uuidGenerate()]) expect(await der(daos.poolConnect(unknown))).toBe('NONEXIST');
    });
  });

  describe('an open pool handle', () => {
    afterEach(() => (system.onPoolNotice = () => undefined));

    it('is known to the agent until it is closed', async () => {
      const notices: unknown[] = [];
      system.onPoolNotice = (method, notice) => notices.push([method, notice]);
      await (await daos.poolConnect('tank')).close();
      const notice = {
        sys: 'daos_server',
        poolUUID: pool.uuid,
        poolHandleUUID: expect.stringMatching(/^[\da-f-]{36}$/),
        jobid: expect.stringMatching(/./),
      };
      expect(notices).toEqual([
        [MgmtMethod.NOTIFY_POOL_CONNECT, notice],
        [MgmtMethod.NOTIFY_POOL_DISCONNECT, notice],
      ]);
    });

    it('serves as well when the agent does not want to know', async () => {
      system.onPoolNotice = () => {
        throw new DaosError('NOSYS');
      };
      await using same = await daos.poolConnect('tank');
      expect((await same.query()).uuid).toBe(pool.uuid);
    });
  });

  describe('snapshots', () => {
    it('read as they were taken: single values, keys that came and went, and arrays with holes', async () => {
      const object = cont.objOpen(cont.generateOid({ hi: 0n, lo: 1n }, ObjectType.MULTI_HASHED, { class: 'SX' }));
      const put = (dkey: string, value: string) =>
        object.update(undefined, dkey, [{ akey: 'a', type: 'single', value: Buffer.from(value) }]);
      await put('kept', 'old');
      await put('gone', 'here');
      const tx = cont.txOpenSnap(await cont.createSnapshot());
      await put('kept', 'new');
      await put('late', 'later');
      await object.punchDkey(undefined, 'gone');
      const get = async (dkey: string, at?: typeof tx) => {
        const [found] = await object.fetch(at, dkey, [{ akey: 'a', type: 'single' }]);
        return Buffer.from(found?.data ?? []).toString();
      };
      expect([await get('kept', tx), await get('gone', tx), await get('late', tx)]).toEqual(['old', 'here', '']);
      expect([await get('kept'), await get('gone'), await get('late')]).toEqual(['new', '', 'later']);
      expect((await all(object.dkeys(tx))).map((key) => Buffer.from(key).toString()).sort()).toEqual(['gone', 'kept']);
      expect((await all(object.dkeys())).map((key) => Buffer.from(key).toString()).sort()).toEqual(['kept', 'late']);
    });

    it('read extents that overlap exactly as each of four successive snapshots saw them', async () => {
      const array = await cont.arrayCreate({ cellSize: 1, chunkSize: 1000, class: 'SX' });
      const model = Buffer.alloc(4000);
      const snapshots: { epoch: Epoch; bytes: Buffer }[] = [];
      await array.write(recx(0, 4000), model);
      for (const [round, at] of [100, 900, 1500, 50].entries()) {
        const data = Buffer.alloc(1700, round + 1);
        data.copy(model, at);
        await array.write(recx(at, data.length), data);
        snapshots.push({ epoch: await cont.createSnapshot(), bytes: Buffer.from(model) });
      }
      await array.write(recx(0, 4000), Buffer.alloc(4000, 9));
      for (const { epoch, bytes } of snapshots) {
        const into = Buffer.alloc(4000);
        await array.read(recx(0, 4000), into, { tx: cont.txOpenSnap(epoch) });
        expect(into.equals(bytes)).toBe(true);
      }
    });

    it('keep key-value pairs, sizes of arrays and the list of objects', async () => {
      const kv = await cont.kvCreate({ class: 'S1' });
      await kv.put('a', Buffer.from('1'));
      const array = await cont.arrayCreate({ cellSize: 1, chunkSize: 100, class: 'S1' });
      await array.write(recx(0, 150), Buffer.alloc(150));
      const tx = cont.txOpenSnap(await cont.createSnapshot());
      await kv.put('b', Buffer.from('2'));
      await kv.remove('a');
      await array.destroy();
      await (await cont.kvCreate({ class: 'S1' })).put('c', Buffer.from('3'));
      expect(Buffer.from((await kv.get('a', { tx })) ?? []).toString()).toBe('1');
      expect(await kv.get('b', { tx })).toBeUndefined();
      expect(await kv.size('a')).toBeUndefined();
      expect(await array.getSize({ tx })).toBe(150n);
      expect((await cont.arrayOpen(array.oid, { tx })).chunkSize).toBe(100);
      expect(await all(cont.objects({ tx }))).toHaveLength(2);
    });

    it('see nothing of writes that were under way when they were taken, or all of it', async () => {
      const object = cont.objOpen(cont.generateOid({ hi: 0n, lo: 2n }, ObjectType.MULTI_HASHED, { class: 'SX' }));
      const value = Buffer.alloc(500_000, 1);
      const writes = Array.from({ length: 20 }, (_, i) => object.update(undefined, `${i}`, [{ akey: 'a', type: 'single', value }]));
      await Promise.race(writes);
      const tx = cont.txOpenSnap(await cont.createSnapshot());
      const first = (await all(object.dkeys(tx))).length;
      await Promise.all(writes);
      expect((await all(object.dkeys(tx))).length).toBe(first);
    });

    it('refuse modifications, and epochs that name no moment', async () => {
      const kv = await cont.kvCreate({ class: 'S1' });
      const tx = cont.txOpenSnap(await cont.createSnapshot());
      expect(await der(kv.put('a', Buffer.from('1'), { tx }))).toBe('NO_PERM');
      for (const epoch of [0n, EPOCH_MAX]) expect(() => cont.txOpenSnap(epoch)).toThrow(/DER_INVAL/);
    });

    it('are listed and destroyed; ranges, unknown epochs and rollback are refused', async () => {
      const epochs = [await cont.createSnapshot(), await cont.createSnapshot()] as const;
      expect(await cont.listSnapshots()).toEqual(epochs);
      expect(await der(cont.destroySnapshot({ lo: epochs[0], hi: epochs[1] }))).toBe('INVAL');
      expect(await der(cont.destroySnapshot(0n))).toBe('INVAL');
      expect(await der(cont.destroySnapshot(42n))).toBe('NONEXIST');
      expect(await der(cont.rollback(epochs[0]))).toBe('NOSYS');
      await cont.destroySnapshot(epochs[0]);
      expect(await cont.query()).toMatchObject({ snapshotCount: 1, latestSnapshot: epochs[1] });
      await cont.aggregate();
      expect(await der(cont.aggregate(EPOCH_MAX))).toBe('INVAL');
    });
  });

  describe('handles', () => {
    it('open exclusively, evict, and leave the times alone when asked to', async () => {
      const open = (options: Parameters<Pool['contOpen']>[1]) => pool.contOpen(cont.uuid, options);
      expect(await der(open({ mode: 'ex' }))).toBe('BUSY');
      const before = await cont.query();
      await (await open({ keepTimes: true })).close();
      expect(await cont.query()).toMatchObject({ openTime: before.openTime, closeModifyTime: before.closeModifyTime });
      const alone = await open({ mode: 'ex', evict: true });
      expect((await alone.query()).handleCount).toBe(1);
      expect(await der(cont.query())).toBe('NO_HDL');
      expect(await der(open({ mode: 'rw' }))).toBe('BUSY');
      const next = await open({ mode: 'rw', evict: true });
      expect(await der(alone.query())).toBe('NO_HDL');
      await alone.close();
      await next.close();
    });

    it('are found by filters', async () => {
      const found = await pool.contFilter({ conditions: [{ key: 'handleCount', is: '>=', value: 1 }] });
      expect(found.map(({ uuid }) => uuid)).toEqual([cont.uuid]);
      expect((await pool.contFilter()).length).toBeGreaterThan(1);
    });
  });

  it('refuses objects of a class that survives fewer failures than the container demands', async () => {
    const careful = await pool.contOpen(await pool.contCreate({ props: { rd_fac: '1' } }), { mode: 'rw' });
    expect((await careful.query()).redundancyFactor).toBe(1);
    const weak = cont.generateOid({ hi: 0n, lo: 1n }, ObjectType.MULTI_HASHED, { class: 'S1' });
    expect(() => careful.objOpen(weak)).toThrow(/DER_INVAL/);
    await careful.close();
  });

  describe('access control', () => {
    it('reads, changes and replaces the list', async () => {
      expect(await cont.getAcl()).toEqual({
        entries: ['A::OWNER@:rwdtTaAo', 'A:G:GROUP@:rwtT'],
        owner: 'tester@',
        group: 'testers@',
      });
      await cont.updateAcl(['A::bob@:r']);
      expect((await cont.getAcl()).entries).toContain('A::bob@:r');
      await cont.deleteAcl('u:bob@');
      expect(await der(cont.deleteAcl('u:bob@'))).toBe('NONEXIST');
      expect(await der(cont.overwriteAcl([]))).toBe('INVAL');
      expect(await der(cont.updateAcl(['bogus']))).toBe('INVAL');
      await cont.overwriteAcl(['A::OWNER@:rwtTaAo']);
      expect((await cont.getAcl()).entries).toEqual(['A::OWNER@:rwtTaAo']);
    });

    it('gives the container to another owner, whom this host knows unless that is not to be checked', async () => {
      expect(await der(cont.setOwner({}))).toBe('INVAL');
      expect(await der(cont.setOwner({ user: 'root' }))).toBe('INVAL');
      expect(await der(cont.setOwner({ user: 'no-such-user@' }))).toBe('NONEXIST');
      await cont.setOwner({ group: 'root@' });
      expect(await cont.getAcl()).toMatchObject({ owner: 'tester@', group: 'root@' });
      await cont.setOwner({ user: 'no-such-user@', noCheck: true });
      const [owner] = await cont.getProps(['owner']);
      expect(owner?.value).toBe('no-such-user@');
    });

    it('states the container healthy, as of the present pool map', async () => {
      await cont.clearStatus();
      const [status] = await cont.getProps(['status']);
      expect(contStatusUnpack(status?.value as bigint)).toEqual({ healthy: true, flags: 0, mapVersion: 1 });
    });
  });

  it('reports the table of named objects as the root object of a container that stores none', async () => {
    await using python = await pool.contOpen(await pool.contCreate({ type: 'PYTHON' }));
    expect(await python.getProps(['roots'])).toEqual([{ name: 'roots', value: [objectIdToString(python.namesOid)] }]);
  });

  it('lists each dkey in exactly one redundancy group', async () => {
    const kv = await cont.kvCreate({ class: 'S2' });
    const keys = [...'abcdefghijkl'];
    await Promise.all(keys.map((key) => kv.put(key, key)));
    const pages = await Promise.all([0, 1].map((group) => kv.list({ group })));
    expect(pages.map(({ next }) => next)).toEqual([undefined, undefined]);
    expect(pages.flatMap(({ items }) => items.map(String)).sort()).toEqual(keys);
    expect(await der(kv.list({ group: 2 }))).toBe('INVAL');
  });

  describe('handles of other processes', () => {
    it('are imported without an RPC, and closed without affecting their owner', async () => {
      const owned = await pool.contOpen(cont.uuid, { mode: 'rw' });
      const array = await owned.arrayCreate({ class: 'S1', cellSize: 2, chunkSize: 8 });
      await using other = await daosInit({ agentDir: system.agentDir });
      const calls = jest.spyOn((other as unknown as { attached: ClientSystem }).attached.cart, 'call');
      const sharedPool = other.poolFromGlobal(pool.toGlobal());
      const sharedArray = (await sharedPool.contFromGlobal(owned.toGlobal({ selfContained: true }))).arrayFromGlobal(array.toGlobal());
      expect(calls).not.toHaveBeenCalled();
      expect(await sharedPool.getProps(['label'])).toEqual([{ name: 'label', value: 'tank' }]);
      expect(calls).toHaveBeenCalled();
      await sharedArray.write(recx(0, 2), Buffer.from('abcd'));
      await sharedPool.close();
      expect(await array.getSize()).toBe(2n);
      expect(() => other.poolFromGlobal(owned.toGlobal())).toThrow('not a global pool handle');
      await owned.close();
    });

    it('have the format of earlier releases', async () => {
      const owned = (await pool.contOpen(cont.uuid, { mode: 'rw' })) as ClientContainer;
      const bytes = messageCodec({
        magic: f.u32,
        pool: f.uuid,
        container: f.uuid,
        handle: f.uuid,
        flags: f.u32,
        capas: f.u32,
        checksum: f.nullable(f.struct({ type: f.u32, chunkBytes: f.u32, serverVerify: f.bool })),
        redundancyFactor: f.u32,
        redundancyLevel: f.u32,
        objectVersion: f.u32,
      }).encode({ ...owned.dc, magic: 0xda05_c047, pool: pool.uuid, container: owned.uuid });
      expect(Buffer.from(owned.toGlobal())).toEqual(Buffer.from(bytes));
      const shared = (await pool.contFromGlobal(bytes)) as ClientContainer;
      expect(shared.dc).toMatchObject({ label: owned.label, handle: owned.dc.handle, cellRecords: owned.dc.cellRecords });
      await Promise.all([shared.close(), owned.close()]);
    });

    it('end with the pool handle through which the container was opened', async () => {
      const owner = await daos.poolConnect('tank');
      const shared = await pool.contFromGlobal((await owner.contOpen(cont.uuid, { mode: 'rw' })).toGlobal());
      const kv = await shared.kvCreate({ class: 'S1' });
      await kv.put('a', Buffer.from('1'));
      await owner.close();
      const again = shared.kvOpen(kv.oid);
      expect(await der(again.get('a'))).toBe('NO_HDL');
      expect(await der(again.put('a', Buffer.from('2')))).toBe('NO_HDL');
      await shared.close();
    });

    it('read and write until their owner closes them: then opening an object succeeds, update and fetch give DER_NO_HDL', async () => {
      const other = await daosInit({ agentDir: system.agentDir });
      const otherPool = await other.poolConnect('tank');
      const owned = await pool.contOpen(cont.uuid, { mode: 'rw' });
      const shared = await otherPool.contFromGlobal(owned.toGlobal());
      const kv = await shared.kvCreate({ class: 'S1' });
      await kv.put('a', Buffer.from('1'));
      expect((await shared.query()).handleCount).toBe(2);
      await (await otherPool.contFromGlobal(owned.toGlobal())).close();
      expect(await kv.get('a')).toBeDefined();
      const bytes = owned.toGlobal();
      await owned.close();
      const again = shared.kvOpen(kv.oid);
      expect(await der(again.get('a'))).toBe('NO_HDL');
      expect(await der(again.put('a', Buffer.from('2')))).toBe('NO_HDL');
      await again.close();
      expect(await der(otherPool.contFromGlobal(bytes))).toBe('NO_HDL');
      expect(await der(otherPool.contFromGlobal(Buffer.from('bogus')))).toBe('INVAL');
      await other.close();
    });
  });
});
