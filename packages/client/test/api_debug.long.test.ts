import { Cond } from '@daos/common';
import { FailId, FailMode, faults, telemetry } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import { jest } from '@jest/globals';

import { daosInit } from '../src/index.js';
import { StandaloneSystem } from './harness/standalone_system.js';

/** A client waits so long at least before it sends again. */
const TRY_MS = 20_000;

describe('debugging through the client', () => {
  let system: StandaloneSystem;
  beforeAll(async () => {
    system = await StandaloneSystem.start();
    faults.configure({ seed: 1, threadDefault: true, attributes: [] });
  });
  afterAll(async () => {
    faults.reset();
    await system.remove();
    jest.restoreAllMocks();
  });

  it('sets parameters of engines and marks their logs', async () => {
    await using daos = await daosInit({ agentDir: system.agentDir });
    const failLoc = FailId.CONT_OPEN_FAIL | FailMode.ONCE;
    await daos.debugSetParams('failNum', 2);
    await daos.debugSetParams('failLoc', failLoc, { rank: 0, extra: 5 });
    // The engine's system xstream is this thread.
    expect([faults.failLoc, faults.failValue, faults.failNum]).toEqual([failLoc, 5, 2]);
    await daos.debugSetParams('failLoc', 0);
    expect(faults.failLoc).toBe(0);
    await daos.debugAddMark('a test begins');
    await expect(daos.debugSetParams('failValue', -1)).rejects.toThrow(/DER_INVAL.*failValue: -1/);
    await expect(daos.debugSetParams('failLoc', 0, { rank: 9 })).rejects.toThrow(/DER_OOG/);
    await expect(daos.debugAddMark('')).rejects.toThrow(/DER_INVAL/);
    await daos.close();
    await expect(daos.debugAddMark('too late')).rejects.toThrow(/DER_UNINIT/);
  });

  it('makes targets lose a request: the client sends it again when nothing comes, and it is done once', async () => {
    await using daos = await daosInit({ agentDir: system.agentDir });
    await using pool = await daos.poolConnect(system.poolLabel);
    await pool.contCreate({ label: 'lossy' });
    await using cont = await pool.contOpen('lossy', { mode: 'rw' });
    const kv = await cont.kvCreate({ class: 'S1' });
    await daos.debugSetParams('failLoc', FailId.LOST_REQUEST | FailMode.ONCE);
    const count = (name: string) => telemetry.metric(`net/ofi+tcp/${name}/ctx_0`).snapshot().value;
    const [sent, timedOut] = [count('CM_RPC_SENT'), count('CM_RPC_TIMEDOUT')];
    const realMs = performance.now.bind(performance);
    let skippedMs = 0;
    jest.spyOn(performance, 'now').mockImplementation(() => realMs() + skippedMs);
    const sentAt = performance.now();
    // an insert that had been done before would be refused
    const put = kv.put('key', Buffer.from('value'), { flags: Cond.DKEY_INSERT });
    await until(() => count('CM_RPC_SENT') > sent);
    // this follows the update on its connection
    expect(await kv.get('key')).toBeUndefined();
    await until(() => count('CM_RPC_TIMEDOUT') > timedOut || ((skippedMs += 500), false), 20);
    expect(performance.now() - sentAt).toBeGreaterThan(TRY_MS - 1000);
    await put;
    await daos.debugSetParams('failLoc', 0);
    expect(String(Buffer.from((await kv.get('key')) ?? []))).toBe('value');
  });
});
