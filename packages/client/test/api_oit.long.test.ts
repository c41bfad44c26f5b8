import { ObjectType, isDaosError, type Epoch, type ObjectId } from '@daos/common';

import { daosInit, type Container, type Daos, type ObjectIdTable } from '../src/index.js';
import { StandaloneSystem } from './harness/standalone_system.js';

/** The behaviours that DAOS's own tests of object id tables check, on one real engine with two targets. */
describe('Object id tables', () => {
  let system: StandaloneSystem;
  let daos: Daos;
  let cont: Container;
  let epoch: Epoch;
  const known: ObjectId[] = [];

  const der = (call: Promise<unknown>): Promise<string> =>
    call.then(
      () => 'none',
      (error: unknown) => {
        if (isDaosError(error)) return error.der;
        throw error;
      },
    );
  const textOf = ({ hi, lo }: ObjectId) => `${hi}.${lo}`;
  async function newObject(): Promise<ObjectId> {
    const oid = cont.generateOid({ hi: 0n, lo: await cont.allocOids(1) }, ObjectType.MULTI_HASHED);
    await cont.objOpen(oid).update(undefined, 'd', [{ akey: 'a', type: 'single', value: Buffer.from('v') }]);
    return oid;
  }
  async function listed(table: ObjectIdTable, limit: number, only?: Parameters<ObjectIdTable['list']>[0]): Promise<string[]> {
    const found: string[] = [];
    let anchor: Uint8Array | undefined;
    do {
      const { items, next } = await table.list({ ...only, limit, anchor });
      expect(items.length).toBeLessThanOrEqual(limit);
      found.push(...items.map(textOf));
      anchor = next;
    } while (anchor);
    return found.sort();
  }

  beforeAll(async () => {
    system = await StandaloneSystem.start();
    daos = await daosInit({ agentDir: system.agentDir });
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'oit' });
    cont = await pool.contOpen('oit', { mode: 'rw' });
    for (let i = 0; i < 300; i++) known.push(await newObject());
    epoch = await cont.createSnapshot();
    await newObject();
    await cont.objOpen(known[0] as ObjectId).punch(undefined);
    await cont.oitCreate(epoch);
  });
  afterAll(async () => {
    await daos.close();
    await system.remove();
  });

  it('list the objects of the snapshot, each once, in pages of any size', async () => {
    await using table = await cont.oitOpen(epoch);
    const all = known.map(textOf).sort();
    expect(await listed(table, 300)).toEqual(all);
    expect(await listed(table, 7)).toEqual(all);
    expect(await der(table.list({ limit: 0 }))).toBe('INVAL');
  });

  it('keep markers, and find ids with or without them', async () => {
    await using table = await cont.oitOpen(epoch);
    const marked = known.slice(0, 4);
    for (const [i, oid] of marked.entries()) await table.mark(oid, Buffer.from([i % 2]));
    expect(await listed(table, 50, { only: 'unmarked' })).toEqual(known.slice(4).map(textOf).sort());
    expect(await listed(table, 50, { only: (_, marker) => marker?.[0] === 1 })).toEqual(
      [known[1], known[3]].map((oid) => textOf(oid as ObjectId)).sort(),
    );
    await table.mark(marked[0] as ObjectId, undefined);
    expect(await listed(table, 50, { only: 'unmarked' })).toHaveLength(297);
    expect(await der(table.mark({ hi: 1n, lo: 2n }, Buffer.from('m')))).toBe('NONEXIST');
    expect(await der(table.mark(marked[0] as ObjectId, Buffer.alloc(33)))).toBe('INVAL');
    expect(await der(table.mark(marked[0] as ObjectId, Buffer.alloc(0)))).toBe('INVAL');
  });

  it('are no objects of the container', async () => {
    const seen: string[] = [];
    for await (const oid of cont.objects()) seen.push(textOf(oid));
    expect(seen).toHaveLength(300);
  });

  it('made anew have no markers', async () => {
    await cont.oitCreate(epoch);
    await using table = await cont.oitOpen(epoch);
    expect(await listed(table, 300, { only: 'unmarked' })).toHaveLength(300);
  });

  it('are made of snapshots only, and go with them', async () => {
    expect(await der(cont.oitCreate(epoch + 1n))).toBe('NONEXIST');
    expect(await der(cont.oitOpen(epoch + 1n))).toBe('NONEXIST');
    await cont.oitDestroy(epoch);
    expect([await der(cont.oitOpen(epoch)), await der(cont.oitDestroy(epoch))]).toEqual(['NONEXIST', 'NONEXIST']);
    await cont.oitCreate(epoch);
    await cont.destroySnapshot(epoch);
    expect(await der(cont.oitOpen(epoch))).toBe('NONEXIST');
  });
});
