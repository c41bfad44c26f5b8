import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { DrpcModule, DrpcServer } from '@daos/drpc';
import { decodeMetricsRequest, encodeMetrics, Telemetry } from '@daos/gurt';

import { breakDown, breakdownJson, breakdownTable, phasesOf, WHOLE } from '../src/breakdown/breakdown.js';

describe('the breakdown of operations', () => {
  const dir = mkdtempSync(join(tmpdir(), 'daos-b-'));
  const telemetry = new Telemetry();
  const server = DrpcServer.listen(join(dir, 'daos_engine_1.sock'));
  server.register(DrpcModule.TELEMETRY, async (_method, body) =>
    encodeMetrics({ index: 0, metrics: telemetry.snapshot(decodeMetricsRequest(body).path) }),
  );
  afterAll(async () => {
    await server.close();
    rmSync(dir, { recursive: true });
  });

  /** As engines note it: by size, target and pool. */
  const note = (path: string, us: number): void => telemetry.statsGauge(path, { unit: 'us' }).set(us);

  it('tells for each phase what engines have spent on its operations, and on no others', async () => {
    note('io/latency/update/256B/tgt_0', 9999);
    const run = async (): Promise<void> => {
      note('io/latency/update/256B/tgt_0', 300);
      note('io/latency/update/4KB/tgt_1', 100);
      note('io/latency/vos_update/256B/tgt_0', 150);
      note('pool/one/vos_wal/wal_dur/tgt_0', 70);
      // A timer may fire up to a millisecond early.
      for (const begin = performance.now(); performance.now() - begin < 2;) await new Promise((resolve) => setImmediate(resolve));
    };
    const phases = [
      { name: 'cold', operations: 3, inFlight: 1 },
      { name: 'warm-up', operations: 5, inFlight: 2, isHidden: true },
      { name: 'warm', operations: 4, inFlight: 2 },
    ];
    const columns = await breakDown(dir, [{ name: 'update', op: 'update', run }], phases);
    expect(columns.map(({ phase }) => phase)).toEqual(['cold', 'warm']);
    for (const { parts } of columns) {
      expect(parts[WHOLE]).toBeGreaterThanOrEqual(2000);
      expect(parts).toMatchObject({ 'engine, outside of the store': 50, 'store, until durable': 150, '  one write of the log': 70 });
    }
    expect(breakdownTable(columns)).toMatch(/store, until durable +│ +150 │ +150 /);
    expect(JSON.parse(breakdownJson(columns[0]!))).toMatchObject({ name: 'update, cold', mean_us: { 'one write of the log': 70 } });
  });

  it('begins with the first operations of the process, and has many in flight only when that is wanted', () => {
    expect(phasesOf(1).map(({ inFlight, isHidden = false }) => [inFlight, isHidden])).toEqual([
      [1, false],
      [16, true],
      [1, false],
    ]);
    expect(phasesOf(64).at(-1)).toMatchObject({ inFlight: 64 });
  });

  it('says where it has looked when no engine is there', async () => {
    const empty = mkdtempSync(join(tmpdir(), 'daos-b-'));
    await expect(breakDown(empty, [{ name: 'fetch', op: 'fetch', run: async () => undefined }], phasesOf(1))).rejects.toThrow(
      `no engine on this host responds at ${empty}`,
    );
    rmSync(empty, { recursive: true });
  });
});
