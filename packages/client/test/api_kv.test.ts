import { Cond, ObjectType, isDaosError } from '@daos/common';

import { daosInit, integerKey, type Container, type Daos, type KvObject, type Pool } from '../src/index.js';
import { StandaloneSystem } from './harness/standalone_system.js';

/** The behaviours that DAOS's own KV and container tests check, on one real engine. */
describe('KV', () => {
  let system: StandaloneSystem;
  let daos: Daos;
  let pool: Pool;
  let cont: Container;

  beforeAll(async () => {
    system = await StandaloneSystem.start();
    daos = await daosInit({ agentDir: system.agentDir });
    pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'kv' });
    cont = await pool.contOpen('kv', { mode: 'rw' });
  });
  afterAll(async () => {
    await daos.close();
    await system.remove();
  });

  const text = (data: Uint8Array | undefined) => data && Buffer.from(data).toString();
  const der = (call: Promise<unknown>): Promise<string> =>
    call.then(
      () => 'none',
      (error: unknown) => {
        if (isDaosError(error)) return error.der;
        throw error;
      },
    );
  async function keysOf(kv: KvObject): Promise<string[]> {
    const keys: string[] = [];
    for await (const key of kv.keys()) keys.push(Buffer.from(key).toString());
    return keys.sort();
  }

  it('putMany, getMany and removeMany', async () => {
    const kv = await cont.kvCreate();
    await kv.putMany(Object.entries({ a: '1', b: Buffer.from('2'), empty: '' }));
    await kv.putMany(new Map([[Buffer.from([255]), 'binary']]));
    await kv.putMany([]);
    expect(await kv.getMany(['b', 'none', 'empty', 'a', Buffer.from([255]), 'a'], 'utf8')).toEqual([
      '2',
      undefined,
      '',
      '1',
      'binary',
      '1',
    ]);
    await cont.runTx(async (tx) => {
      await kv.putMany([['b', (await kv.getMany(new Set(['a']), { tx }))[0] as Buffer]], { tx });
      await kv.removeMany(['a', 'none'], { tx });
    });
    await kv.removeMany(['empty', Buffer.from([255])]);
    expect([await keysOf(kv), await kv.getMany(['b'])]).toEqual([['b'], [Buffer.from('1')]]);
  });

  it('refuses a bad batch as a whole, and says what it expects', async () => {
    const kv = await cont.kvCreate();
    const good = ['good', 'value'];
    await expect(kv.putMany({ a: '1' } as never)).rejects.toThrow('Object.entries');
    await expect(kv.putMany([good, 'ab'] as never)).rejects.toThrow('entry 1 of putMany is not a [key, value] pair');
    await expect(kv.putMany([good, [7, 'v']] as never)).rejects.toThrow('key 1 is number');
    await expect(kv.putMany([good, ['k', undefined]] as never)).rejects.toThrow('the value of key "k" is undefined');
    await expect(kv.putMany([good] as never, { flags: Cond.DKEY_INSERT } as never)).rejects.toThrow('use put or remove');
    await expect(kv.putMany([good, ['k'.repeat(8193), 'v']] as never)).rejects.toThrow('exceeds the limit of 8192');
    await expect(kv.putMany([good, ['k', Buffer.alloc(2 ** 26 + 1)]] as never)).rejects.toThrow('update 1 has 67108865 bytes');
    await expect(kv.getMany('key')).rejects.toThrow('getMany takes an array');
    expect(await keysOf(kv)).toEqual([]);
  });

  it('put, get, size, overwrite, remove, list, destroy', async () => {
    const kv = await cont.kvCreate();
    const names = Array.from({ length: 100 }, (_, i) => `key-${String(i).padStart(3, '0')}`);
    await Promise.all(names.map((name) => kv.put(name, Buffer.from(`value of ${name}`))));
    expect(await keysOf(kv)).toEqual(names);
    expect(text(await kv.get('key-007'))).toBe('value of key-007');
    await kv.put('key-007', Buffer.from('short'));
    expect(await kv.size('key-007')).toBe(5);
    await Promise.all(names.slice(0, 10).map((name) => kv.remove(name)));
    expect((await keysOf(kv)).length).toBe(90);
    expect(await kv.get('key-001')).toBeUndefined();
    expect(await kv.size('key-001')).toBeUndefined();
    await kv.destroy();
    expect(await keysOf(kv)).toEqual([]);
    await kv.close();
  });

  it('takes text, gives text when asked to, and names what is neither text nor bytes', async () => {
    const kv = await cont.kvCreate();
    await kv.put('greeting', 'grüß dich');
    expect(await kv.get('greeting', 'utf8')).toBe('grüß dich');
    expect(await kv.get('greeting', { encoding: 'hex' })).toBe(Buffer.from('grüß dich').toString('hex'));
    expect(await kv.get('greeting')).toEqual(Buffer.from('grüß dich'));
    expect(await kv.get('none', 'utf8')).toBeUndefined();
    await expect(kv.put('a', { b: 1 } as unknown as string)).rejects.toThrow(/value of key "a" is object, not a string or Uint8Array/);
    const object = cont.objOpen(kv.oid);
    await object.update(undefined, 'd', [{ akey: 'a', type: 'single', value: 'über' }]);
    expect(text((await object.fetch(undefined, 'd', [{ akey: 'a', type: 'single' }]))[0]?.data)).toBe('über');
    await cont.setAttrs({ unit: '°C' });
    expect((await cont.getAttrs(['unit'])).map(text)).toEqual(['°C']);
    await cont.delAttrs(['unit']);
  });

  it('an empty key is INVAL', async () => {
    const kv = await cont.kvCreate();
    expect(await der(kv.put('', Buffer.from('v')))).toBe('INVAL');
    expect(await der(kv.get(''))).toBe('INVAL');
    expect(await der(kv.remove(''))).toBe('INVAL');
  });

  it('conditions: insert, update, remove', async () => {
    const kv = await cont.kvCreate({ class: 'S1' });
    const v = Buffer.from('v');
    expect(await der(kv.put('k', v, { flags: Cond.DKEY_UPDATE }))).toBe('NONEXIST');
    expect(await der(kv.put('k', v, { flags: Cond.DKEY_INSERT }))).toBe('none');
    expect(await der(kv.put('k', v, { flags: Cond.DKEY_INSERT }))).toBe('EXIST');
    expect(await der(kv.remove('other', { flags: Cond.PUNCH }))).toBe('NONEXIST');
    expect(await der(kv.remove('k', { flags: Cond.PUNCH }))).toBe('none');
  });

  it('an empty value is a value', async () => {
    const kv = await cont.kvCreate({ class: 'S1' });
    const none = Buffer.alloc(0);
    await kv.put('k', none, { flags: Cond.DKEY_INSERT });
    expect(await der(kv.put('k', none, { flags: Cond.DKEY_INSERT }))).toBe('EXIST');
    expect((await kv.get('k'))?.length).toBe(0);
    expect(await kv.size('k')).toBe(0);
    await kv.put('k', none);
    expect(await der(kv.remove('k', { flags: Cond.PUNCH }))).toBe('none');
  });

  it('works for all key-value types and no other', async () => {
    for (const type of [ObjectType.KV_HASHED, ObjectType.KV_UINT64, ObjectType.KV_LEXICAL]) {
      await using kv = cont.kvOpen(cont.generateOid({ hi: 0n, lo: await cont.allocOids(1) }, type));
      const key = type === ObjectType.KV_UINT64 ? integerKey(3n) : 'k';
      await kv.put(key, Buffer.from('v'));
      expect(text(await kv.get(key))).toBe('v');
    }
    expect(() => cont.kvOpen(cont.generateOid({ hi: 0n, lo: 1n }, ObjectType.ARRAY))).toThrow(/DER_INVAL.*not a key-value object/);
  });

  it('runs the example of the README', async () => {
    const agentDir = system.agentDir;
    await using attached = await daosInit({ agentDir });
    await using tank = await attached.poolConnect('tank');
    await tank.contCreate({ label: 'results' });
    await using results = await tank.contOpen('results', { mode: 'rw' });
    const kv = await results.kv('experiments');
    await kv.put('experiment/1', '42');
    expect(await kv.get('experiment/1', 'utf8')).toBe('42');
    expect(await keysOf(kv)).toEqual(['experiment/1']);
  });

  describe('a name', () => {
    const again = async (mode: 'ro' | 'rw' = 'rw'): Promise<Container> => (await daos.poolConnect('tank')).contOpen('kv', { mode });

    it('leads every program to the same key-value store', async () => {
      await (await cont.kv('results')).put('a', '1');
      expect(await (await (await again()).kv('results')).get('a', 'utf8')).toBe('1');
    });

    it('is given to one object, when many ask for it at once', async () => {
      const stores = await Promise.all(Array.from({ length: 8 }, async () => (await again()).kv('race')));
      expect(new Set(stores.map(({ oid }) => `${oid.hi}.${oid.lo}`)).size).toBe(1);
    });

    it('leads to an array with its cells', async () => {
      const samples = await cont.array('samples', { cellSize: 8 });
      await samples.write({ idx: 5n, nr: 1n }, Buffer.from('8 bytes!'));
      const found = await (await again()).array('samples');
      expect([found.cellSize, await found.getSize()]).toEqual([8, 6n]);
      expect(await der(cont.array('samples', { cellSize: 4 }))).toBe('INVAL');
      expect(await der(cont.kv('samples'))).toBe('INVAL');
    });

    it('that nothing has is NONEXIST where nothing can be made', async () => {
      expect(await der(cont.kv('nothing', { create: false }))).toBe('NONEXIST');
      expect(await der((await again('ro')).kv('nothing'))).toBe('NONEXIST');
      expect(await der(cont.destroyNamed('nothing'))).toBe('NONEXIST');
    });

    it('is listed with its kind, and goes with its object', async () => {
      const store = await cont.kv('short-lived');
      await store.put('a', 'b');
      const names = async (): Promise<string[]> => {
        const found: string[] = [];
        for await (const { name, kind } of cont.names()) found.push(`${kind} ${name}`);
        return found.sort();
      };
      expect(await names()).toEqual(['array samples', 'kv race', 'kv results', 'kv short-lived']);
      await cont.destroyNamed('short-lived');
      expect(await names()).toEqual(['array samples', 'kv race', 'kv results']);
      expect(await store.get('a')).toBeUndefined();
      expect(await (await cont.kv('short-lived')).get('a')).toBeUndefined();
    });
  });

  describe('pools and containers', () => {
    it('an unknown pool or container is NONEXIST and named', async () => {
      await expect(daos.poolConnect('nowhere')).rejects.toThrow(/DER_NONEXIST.*nowhere/);
      await expect(pool.contOpen('nothing')).rejects.toThrow(/DER_(CONT_)?NONEXIST.*nothing/);
    });

    it('a label that exists is EXIST', async () => {
      expect(await der(pool.contCreate({ label: 'kv' }))).toBe('EXIST');
    });

    it('a user without permission is refused: NO_PERM', async () => {
      system.user = 'stranger@';
      system.group = 'strangers@';
      try {
        await using stranger = await daosInit({ agentDir: system.agentDir });
        expect(await der(stranger.poolConnect('tank'))).toBe('NO_PERM');
      } finally {
        system.user = 'tester@';
        system.group = 'testers@';
      }
    });

    it('a container opened for reading refuses modification', async () => {
      await using readOnly = await pool.contOpen('kv', { mode: 'ro' });
      const kv = readOnly.kvOpen(readOnly.generateOid({ hi: 0n, lo: 5n }, ObjectType.KV_HASHED));
      expect(await der(kv.put('k', Buffer.from('v')))).toBe('NO_PERM');
    });

    it('attributes and properties', async () => {
      await cont.setAttrs({ one: Buffer.from('1'), two: Buffer.from('2') });
      expect((await cont.listAttrs()).sort()).toEqual(['one', 'two']);
      expect((await cont.getAttrs(['two', 'one'])).map(text)).toEqual(['2', '1']);
      await expect(cont.getAttrs(['one', 'three'])).rejects.toThrow(/DER_NONEXIST.*three/);
      await cont.delAttrs(['one']);
      expect(await cont.listAttrs()).toEqual(['two']);
      expect(await cont.getProps(['label', 'cksum'])).toEqual([
        { name: 'label', value: 'kv' },
        { name: 'cksum', value: 2n },
      ]);
    });

    it('lists, queries, destroys; destroying an open container needs force', async () => {
      await pool.contCreate({ label: 'doomed', type: 'POSIX' });
      const doomed = await pool.contOpen('doomed', { mode: 'rw' });
      expect((await doomed.query()).layoutType).toBe('POSIX');
      expect((await pool.contList()).map(({ label }) => label)).toContain('doomed');
      expect(await der(pool.contDestroy('doomed'))).toBe('BUSY');
      await pool.contDestroy('doomed', { force: true });
      expect((await pool.contList()).map(({ label }) => label)).not.toContain('doomed');
      expect(await der(doomed.query())).toMatch(/NO_HDL|NONEXIST/);
    });

    it('tells space and targets of the pool', async () => {
      const info = await pool.query();
      expect([info.label, info.targetCount, info.activeTargetCount]).toEqual(['tank', 2, 2]);
      expect(info.tiers[0]?.totalBytes).toBeGreaterThan(0);
    });

    it('closed handles are NO_HDL', async () => {
      const closed = await pool.contOpen('kv');
      await closed.close();
      expect(await der(closed.query())).toBe('NO_HDL');
      expect(() => closed.objOpen({ hi: 0n, lo: 1n })).toThrow(/DER_NO_HDL/);
    });
  });
});
