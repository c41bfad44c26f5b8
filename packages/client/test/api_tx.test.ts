import { Cond, DaosError, ObjectType, QueryFlag, isDaosError } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { itLong } from '@daos/gurt/testing';

import {
  daosInit,
  integerKey,
  type Container,
  type Daos,
  type DaosObject,
  type KvObject,
  type Transaction,
  type Tx,
} from '../src/index.js';
import { findAnomaly, type TxRecordOf } from './harness/history.js';
import { StandaloneSystem } from './harness/standalone_system.js';

const CLIENTS = 6;
const MOVES = 8;

/** The behaviours that DAOS's own transaction tests check, and serializability, on one real engine with four targets. */
describe('Transactions', () => {
  let system: StandaloneSystem;
  const attached: Daos[] = [];
  let cont: Container;

  beforeAll(async () => {
    system = await StandaloneSystem.start({ targets: 4 });
    cont = await openAsNewClient(true);
  });
  afterAll(async () => {
    await Promise.all(attached.map((daos) => daos.close()));
    await system.remove();
  });

  async function openAsNewClient(isFirst = false): Promise<Container> {
    const daos = await daosInit({ agentDir: system.agentDir });
    attached.push(daos);
    const pool = await daos.poolConnect('tank');
    if (isFirst) await pool.contCreate({ label: 'tx' });
    return pool.contOpen('tx', { mode: 'rw' });
  }
  const der = (call: Promise<unknown>): Promise<string> =>
    call.then(
      () => 'none',
      (error: unknown) => {
        if (isDaosError(error)) return error.der;
        throw error;
      },
    );
  const text = (data: Uint8Array | undefined): string | undefined => data && Buffer.from(data).toString();
  const numberOf = async (kv: KvObject, key: string, tx?: Tx): Promise<number> => Number(text(await kv.get(key, tx && { tx })) ?? '0');
  async function newObject(type: number = ObjectType.MULTI_HASHED, className = 'SX'): Promise<DaosObject> {
    return cont.objOpen(cont.generateOid({ hi: 0n, lo: await cont.allocOids(1) }, type, { class: className }));
  }
  const put = (object: DaosObject, tx: Tx | undefined, dkey: string, akey: string, value: string | null, flags = 0): Promise<void> =>
    object.update(tx, dkey, [{ akey, type: 'single', value: value === null ? null : Buffer.from(value) }], { flags });
  async function get(object: DaosObject, tx: Tx | undefined, dkey: string, akey: string): Promise<string> {
    const [found] = await object.fetch(tx, dkey, [{ akey, type: 'single' }]);
    return text(found?.data) ?? '';
  }

  it('make all modifications of several objects visible at once, in the order of the program', async () => {
    const [one, other] = [await newObject(), await newObject()];
    await put(other, undefined, 'old', 'a', 'there');
    await using tx = await cont.txOpen();
    for (let i = 0; i < 20; i++) await put(one, tx, `key ${i}`, 'a', `value ${i}`);
    await put(one, tx, 'twice', 'a', 'first');
    await put(one, tx, 'twice', 'a', 'second');
    await put(one, tx, 'gone', 'a', 'for a moment');
    await one.punchDkey(tx, 'gone');
    await other.punchDkey(tx, 'old');
    await put(other, tx, 'old', 'b', 'again');
    expect(await get(one, undefined, 'key 3', 'a')).toBe('');
    expect(await get(one, tx, 'key 3', 'a')).toBe('');
    await tx.commit();
    expect(tx.epoch).toBeGreaterThan(0n);
    expect(await Promise.all(Array.from({ length: 20 }, (_, i) => get(one, undefined, `key ${i}`, 'a')))).toEqual(
      Array.from({ length: 20 }, (_, i) => `value ${i}`),
    );
    expect([await get(one, undefined, 'twice', 'a'), await get(one, undefined, 'gone', 'a')]).toEqual(['second', '']);
    expect([await get(other, undefined, 'old', 'a'), await get(other, undefined, 'old', 'b')]).toEqual(['', 'again']);
  });

  it('take large values, arrays and key-value objects', async () => {
    const [kv, array] = [await cont.kvCreate(), await cont.arrayCreate({ cellSize: 1, chunkSize: 1000 })];
    const large = Buffer.alloc(300_000, 'large ');
    await cont.runTx(async (tx) => {
      await kv.put('large', large, { tx });
      await array.write({ idx: 500n, nr: 300_000n }, large, { tx });
    });
    expect(Buffer.compare((await kv.get('large')) ?? Buffer.alloc(0), large)).toBe(0);
    const into = Buffer.alloc(300_000);
    await array.read({ idx: 500n, nr: 300_000n }, into);
    expect(Buffer.compare(into, large)).toBe(0);
    await cont.runTx(async (tx) => {
      expect(await array.getSize({ tx })).toBe(300_500n);
      await array.setSize(700n, { tx });
      await kv.destroy({ tx });
    });
    expect([await array.getSize(), await kv.get('large')]).toEqual([700n, undefined]);
  });

  it('judge conditions when they are asked for, and go on after those that do not hold', async () => {
    const object = await newObject();
    await using tx = await cont.txOpen();
    expect(await der(put(object, tx, 'd', 'a', 'v', Cond.DKEY_UPDATE))).toBe('NONEXIST');
    expect(await der(object.punchDkey(tx, 'd', { flags: Cond.PUNCH }))).toBe('NONEXIST');
    await put(object, tx, 'd', 'a', 'v', Cond.DKEY_INSERT);
    await tx.commit();
    await using next = await cont.txOpen();
    expect(await der(put(object, next, 'd', 'a', 'w', Cond.AKEY_INSERT))).toBe('EXIST');
    await put(object, next, 'd', 'a', 'w', Cond.AKEY_UPDATE);
    await next.commit();
    expect(await get(object, undefined, 'd', 'a')).toBe('w');
  });

  it('with a condition that somebody else breaks begin anew', async () => {
    const object = await newObject();
    await using tx = await cont.txOpen();
    await put(object, tx, 'd', 'a', 'mine', Cond.DKEY_INSERT);
    await put(object, undefined, 'd', 'a', 'theirs');
    expect(await der(tx.commit())).toBe('TX_RESTART');
    await tx.restart();
    expect(await der(put(object, tx, 'd', 'a', 'mine', Cond.DKEY_INSERT))).toBe('EXIST');
  });

  it('that have failed are refused until they are restarted; after an abort nothing is there', async () => {
    const kv = await cont.kvCreate();
    await using tx = await cont.txOpen();
    for (let round = 0; round < 5; round++) {
      expect(await numberOf(kv, 'n', tx)).toBe(round);
      await kv.put('n', Buffer.from(`${round + 1}`));
      await kv.put('n', Buffer.from('lost'), { tx });
      expect(await der(tx.commit())).toBe('TX_RESTART');
      expect(tx.state).toBe('failed');
      expect(await der(kv.put('n', Buffer.from('lost'), { tx }))).toBe('NO_PERM');
      await tx.restart();
    }
    await kv.put('n', Buffer.from('aborted'), { tx });
    await tx.abort();
    expect(await der(tx.abort())).toBe('ALREADY');
    expect(await numberOf(kv, 'n')).toBe(5);
  });

  it('begin anew when a listing or a query would be another one now', async () => {
    const object = await newObject(ObjectType.DKEY_UINT64);
    const dkey = (n: number) => integerKey(n);
    const write = (n: number) =>
      object.update(undefined, dkey(n), [{ akey: 'a', type: 'array', recxs: [{ idx: 0n, nr: 1n }], value: Buffer.from('v') }]);
    await write(5);
    const looks: ((tx: Transaction) => Promise<unknown>)[] = [
      async (tx) => {
        for await (const found of object.dkeys(tx)) expect(found).toHaveLength(8);
      },
      (tx) => object.queryKey(tx, QueryFlag.MAX | QueryFlag.DKEY),
    ];
    for (const [i, look] of looks.entries()) {
      await using tx = await cont.txOpen();
      await look(tx);
      await object.update(tx, dkey(1), [{ akey: 'b', type: 'single', value: Buffer.from('v') }]);
      await write(10 + i);
      expect(await der(tx.commit())).toBe('TX_RESTART');
    }
  });

  it('hold values to what they expect them to be', async () => {
    const object = await newObject();
    await put(object, undefined, 'd', 'a', 'right');
    const attempt = async (value: string | null): Promise<string> => {
      await using tx = await cont.txOpen();
      tx.expect(object, 'd', [{ akey: 'a', type: 'single', value: value === null ? null : Buffer.from(value) }]);
      tx.expect(object, 'nothing', [{ akey: 'a', type: 'single', value: null }]);
      await put(object, tx, 'result', 'a', String(value));
      return await der(tx.commit());
    };
    expect([await attempt('wrong'), await attempt(null), await attempt('right')]).toEqual(['TX_RESTART', 'TX_RESTART', 'none']);
    expect(await get(object, undefined, 'result', 'a')).toBe('right');
  });

  it('that only read see one moment, and refuse to write', async () => {
    const kv = await cont.kvCreate();
    await cont.runTx(async (tx) => {
      for (const key of ['a', 'b', 'c', 'd']) await kv.put(key, Buffer.from('0'), { tx });
    });
    let running = true;
    const writer = (async () => {
      for (let n = 1; running; n++) {
        await cont.runTx(async (tx) => {
          for (const key of ['a', 'b', 'c', 'd']) await kv.put(key, Buffer.from(String(n)), { tx });
        });
      }
    })();
    const other = await openAsNewClient();
    const seen = other.kvOpen(kv.oid);
    for (let i = 0; i < 30; i++) {
      const values = await other.runTx((tx) => Promise.all(['a', 'b', 'c', 'd'].map((key) => numberOf(seen, key, tx))), { readOnly: true });
      expect(new Set(values).size).toBe(1);
    }
    running = false;
    await writer;
    expect(await der(cont.runTx((tx) => kv.put('a', Buffer.from('x'), { tx }), { readOnly: true }))).toBe('NO_PERM');
  });

  it('can read through a handle that is open for reading only', async () => {
    const kv = await cont.kvCreate();
    await kv.put('a', Buffer.from('7'));
    const daos = await daosInit({ agentDir: system.agentDir });
    attached.push(daos);
    const reader = await (await daos.poolConnect('tank')).contOpen('tx');
    const seen = reader.kvOpen(kv.oid);
    expect(await reader.runTx((tx) => numberOf(seen, 'a', tx))).toBe(7);
  });

  itLong(
    'of many clients move counters without losing one',
    async () => {
      const kv = await cont.kvCreate({ class: 'SX' });
      const names = ['a', 'b', 'c'];
      const clients = await Promise.all(Array.from({ length: CLIENTS }, () => openAsNewClient()));
      await Promise.all(
        clients.map(async (client, c) => {
          const own = client.kvOpen(kv.oid);
          for (let i = 0; i < MOVES; i++) {
            const [from, to] = [names[(c + i) % 3] as string, names[(c + i + 1 + (i % 2)) % 3] as string];
            await client.runTx(async (tx) => {
              const [less, more] = [await numberOf(own, from, tx), await numberOf(own, to, tx)];
              await own.put(from, Buffer.from(String(less - 1)), { tx });
              await own.put(to, Buffer.from(String(more + 1)), { tx });
              const count = await numberOf(own, 'moves', tx);
              await own.put('moves', Buffer.from(String(count + 1)), { tx });
            });
          }
        }),
      );
      const sums = await Promise.all(names.map((name) => numberOf(kv, name)));
      expect(sums.reduce((a, b) => a + b)).toBe(0);
      expect(await numberOf(kv, 'moves')).toBe(CLIENTS * MOVES);
    },
    180_000,
  );

  it('are serializable: some order explains all that was read and written', async () => {
    const kv = await cont.kvCreate({ class: 'SX' });
    const keys = Array.from({ length: 6 }, (_, i) => `key ${i}`);
    const clients = await Promise.all(Array.from({ length: CLIENTS }, () => openAsNewClient()));
    const listOf = async (own: KvObject, key: string, tx?: Tx): Promise<number[]> =>
      (text(await own.get(key, tx && { tx })) ?? '').split(',').filter(Boolean).map(Number);
    const history: TxRecordOf[] = [];
    const random = seededRandom(1);
    let next = 1;
    await Promise.all(
      clients.map(async (client) => {
        const own = client.kvOpen(kv.oid);
        for (let i = 0; i < 20; i++) {
          const id = next++;
          const chosen = [...keys].sort(() => random.next() - 0.5).slice(0, 1 + random.below(3));
          const appends = chosen.slice(0, random.below(chosen.length + 1));
          history.push(
            await client.runTx(async (tx) => {
              const reads = new Map<string, number[]>();
              await Promise.all(chosen.map(async (key) => reads.set(key, await listOf(own, key, tx))));
              for (const key of appends) await own.put(key, Buffer.from([...(reads.get(key) ?? []), id].join()), { tx });
              return { id, reads, appends };
            }),
          );
        }
      }),
    );
    const final = new Map(await Promise.all(keys.map(async (key) => [key, await listOf(kv, key)] as const)));
    expect(findAnomaly(history, final)).toBeUndefined();
  }, 180_000);

  itLong('go on after the engine was restarted', async () => {
    const kv = await cont.kvCreate();
    await kv.put('n', Buffer.from('1'));
    const result = await cont.runTx(async (tx) => {
      const value = await numberOf(kv, 'n', tx);
      if (value === 1) {
        await kv.put('n', Buffer.from('2'));
        await system.stopEngine();
        await system.startEngine();
      }
      await kv.put('n', Buffer.from(String(value * 10)), { tx });
      return value;
    });
    expect([result, await numberOf(kv, 'n')]).toEqual([2, 20]);
  });

  it('punch an object of several groups for all at the same moment', async () => {
    const object = await newObject();
    const dkeys = Array.from({ length: 32 }, (_, i) => `key ${i}`);
    for (let round = 0; round < 5; round++) {
      await Promise.all(dkeys.map((dkey) => put(object, undefined, dkey, 'a', 'v')));
      const punched = object.punch(undefined);
      const seen = await cont.runTx((tx) => Promise.all(dkeys.map((dkey) => get(object, tx, dkey, 'a'))));
      expect(new Set(seen).size).toBe(1);
      await punched;
      expect((await object.listDkeys(undefined)).items).toEqual([]);
    }
  });

  it('are refused objects of other containers', async () => {
    const daos = attached[0] as Daos;
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'other' });
    const kv = await (await pool.contOpen('other', { mode: 'rw' })).kvCreate();
    await expect(cont.runTx((tx) => kv.put('a', Buffer.from('b'), { tx }))).rejects.toThrow(DaosError);
  });
});
