import { itLong } from '@daos/gurt/testing';

import { daosInit, type Daos } from '../src/index.js';
import { StandaloneSystem } from './harness/standalone_system.js';

describe('a pool that reconnects', () => {
  let system: StandaloneSystem;
  let daos: Daos;
  let count = 0;

  beforeAll(async () => {
    system = await StandaloneSystem.start();
    daos = await daosInit({ agentDir: system.agentDir });
  });
  afterAll(async () => {
    await daos.close();
    await system.remove();
  });

  async function opened(reconnect = true) {
    const pool = await daos.poolConnect('tank', { reconnect });
    const label = `c${count++}`;
    await pool.contCreate({ label });
    const cont = await pool.contOpen(label, { mode: 'rw' });
    const kv = await cont.kvCreate({ class: 'SX' });
    await kv.put('key', 'value');
    return { pool, label, cont, kv };
  }

  it('is not the default', async () => {
    const { kv } = await opened(false);
    await system.evict();
    await expect(kv.get('key')).rejects.toMatchObject({ der: 'NO_HDL' });
  });

  it('opens one new handle for all concurrent operations after an eviction', async () => {
    const { pool, cont, kv } = await opened();
    await system.evict();
    const handles = new Set<string>();
    system.onPoolNotice = (_method, notice) => handles.add(notice.poolHandleUUID);
    const puts = Array.from({ length: 20 }, (_, i) => kv.put(`key${i}`, 'x'));
    await Promise.all([...puts, pool.query(), cont.allocOids(1), cont.runTx((tx) => kv.put('in tx', 'y', { tx }))]);
    expect(String(await kv.get('in tx'))).toBe('y');
    expect((await cont.query()).handleCount).toBe(1);
    // the agent hears of the new handle, and that the old one is closed
    expect(handles.size).toBe(2);
  });

  it('uses no object ID of the range that the old handle was granted', async () => {
    const { cont, kv } = await opened();
    const rangeEnd = await cont.allocOids(1);
    await system.evict();
    await kv.get('key');
    expect((await cont.kvCreate()).oid.lo).toBeGreaterThan(rangeEnd);
  });

  it('makes object IDs that differ from those of another handle with the same range', async () => {
    const [first, second] = [(await opened()).kv.oid, (await opened()).kv.oid];
    expect(first.lo).toBe(second.lo);
    expect(first.hi).not.toBe(second.hi);
  });

  it('reopens a container that another open has evicted, and does not evict in turn', async () => {
    const { pool, label, kv } = await opened();
    const other = await pool.contOpen(label, { mode: 'rw', evict: true });
    expect(String(await kv.get('key'))).toBe('value');
    await system.evict();
    await kv.get('key');
    expect((await other.query()).handleCount).toBe(2);
  });

  it('waits for the agent until the deadline', async () => {
    const { kv } = await opened();
    await system.stopAgent();
    await system.evict();
    const patient = kv.put('key', 'later');
    await expect(kv.get('key', { timeoutMs: 300 })).rejects.toMatchObject({ der: 'TIMEDOUT' });
    system.startAgent();
    await patient;
    expect(String(await kv.get('key'))).toBe('later');
  });

  it('finds a system that restarted on other ports', async () => {
    const { pool } = await opened();
    await system.evict();
    await system.stopEngine();
    const query = pool.query();
    await system.startEngine(0);
    expect((await query).label).toBe('tank');
  });

  it('fails with the reason while access is denied, and recovers when it is restored', async () => {
    const { kv } = await opened();
    [system.user, system.group] = ['stranger@', 'strangers@'];
    await system.evict();
    await expect(kv.get('key')).rejects.toThrow(/NO_HDL.*may not connect.*restore your access/s);
    [system.user, system.group] = ['tester@', 'testers@'];
    expect(String(await kv.get('key'))).toBe('value');
  });

  it('does not mistake a new container with the same label for a destroyed one', async () => {
    const { pool, label, cont, kv } = await opened();
    await pool.contDestroy(label, { force: true });
    await pool.contCreate({ label });
    await expect(kv.get('key')).rejects.toThrow(/NO_HDL.*it was destroyed/s);
    await expect(cont.allocOids(1)).rejects.toThrow(/NO_HDL.*it was destroyed/s);
    await cont.close();
  });

  it('does not reopen a container that its owner has closed', async () => {
    const { cont, kv } = await opened();
    await cont.close();
    await expect(kv.get('key')).rejects.toMatchObject({ der: 'NO_HDL' });
  });
});

itLong('reports an unclean container that it cannot reopen as an open handle would', async () => {
  const system = await StandaloneSystem.start();
  try {
    await using daos = await daosInit({ agentDir: system.agentDir });
    const pool = await daos.poolConnect('tank', { reconnect: true });
    await pool.contCreate({ label: 'plain' });
    const kv = await (await pool.contOpen('plain', { mode: 'rw' })).kvCreate({ class: 'SX' });
    await system.evict();
    await system.exclude(1);
    await expect(kv.put('key', 'value')).rejects.toMatchObject({ der: 'RF' });
  } finally {
    await system.remove();
  }
});
