import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { cartClient, TAG_SYSTEM, type CartContext } from '@daos/cart';
import { startEngine, type RunningEngine } from '@daos/engine';
import { configureLogging, FailId, FailMode, faults } from '@daos/gurt';

import { dcDebugAddMark, dcDebugSetParams } from '../src/dc/index.js';
import { MGMT_PARAMS_SET } from '../src/rpc.js';

const MODULES = [
  { url: new URL('../src/ds/index.js', import.meta.url).href, exportName: 'mgmtModule' },
  { url: new URL('./fault_probe.js', import.meta.url).href, exportName: 'faultProbe' },
];
const ONCE = FailId.LOST_REQUEST | FailMode.ONCE;

let dir: string;
let engines: RunningEngine[];
let client: CartContext;

beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), 'daos-debug-'));
  engines = [];
  for (const rank of [0, 1]) {
    mkdirSync(join(dir, `run${rank}`));
    engines.push(
      await startEngine({
        modules: MODULES,
        targetCount: 2,
        storageDir: join(dir, `scm${rank}`),
        socketDir: join(dir, `run${rank}`),
        standalone: { rank },
      }),
    );
  }
  const members = engines.map(({ uri }, rank) => ({ rank, uri }));
  for (const { xs } of engines) await xs.updateGroup(2, members);
  client = cartClient();
  client.setGroup(members, 2);
});
beforeEach(() => faults.configure({ seed: 1, threadDefault: true, attributes: [] }));
afterEach(async () => {
  for (const { xs } of engines) await xs.changeFaults({ kind: 'location', failLoc: 0 });
  faults.reset();
});
afterAll(async () => {
  await client.close();
  for (const engine of engines) await engine.stop();
  rmSync(dir, { recursive: true, force: true });
});

/** `[failLoc, failValue, failNum]` on the targets of an engine. */
const paramsOf = (rank: number): Promise<number[][]> | undefined =>
  engines[rank]?.xs.onTargets<undefined, number[]>('probe.params', undefined);
const locationsOf = async (rank: number) => (await paramsOf(rank))?.map(([failLoc]) => failLoc);

describe('parameters of running engines', () => {
  it('are set in all threads of all engines', async () => {
    await dcDebugSetParams(client, [0, 1], 'failNum', 3);
    await dcDebugSetParams(client, [0, 1], 'failLoc', ONCE, { extra: 9 });
    const all = [
      [ONCE, 9, 3],
      [ONCE, 9, 3],
    ];
    expect([await paramsOf(0), await paramsOf(1)]).toEqual([all, all]);
    expect([faults.failLoc, faults.failValue, faults.failNum]).toEqual([ONCE, 9, 3]);
    await dcDebugSetParams(client, [0, 1], 'failValue', 4);
    expect(await paramsOf(1)).toEqual([
      [ONCE, 4, 3],
      [ONCE, 4, 3],
    ]);
    await dcDebugSetParams(client, [0, 1], 'failLoc', 0);
    expect([await locationsOf(0), await locationsOf(1)]).toEqual([
      [0, 0],
      [0, 0],
    ]);
  });

  it('are set in one engine when its rank is named', async () => {
    await dcDebugSetParams(client, [0, 1], 'failLoc', ONCE, { rank: 1 });
    expect([await locationsOf(0), await locationsOf(1)]).toEqual([
      [0, 0],
      [ONCE, ONCE],
    ]);
    await expect(dcDebugSetParams(client, [0, 1], 'failLoc', ONCE, { rank: 5 })).rejects.toMatchObject({ der: 'OOG' });
  });

  it('stay as they are in engines that were started without fault injection', async () => {
    faults.reset();
    for (const rank of [0, undefined]) {
      await expect(dcDebugSetParams(client, [0, 1], 'failLoc', ONCE, { rank })).rejects.toThrow(/DER_NOSYS.*D_FI_CONFIG/);
    }
    expect([await locationsOf(0), await locationsOf(1)]).toEqual([
      [0, 0],
      [0, 0],
    ]);
  });

  it('are refused by engines and at the client', async () => {
    const set = (key: number, value: number, rank?: number) =>
      client.call({ rank: 0, tag: TAG_SYSTEM }, MGMT_PARAMS_SET, { key, value, extra: 0, ...(rank !== undefined && { rank }) });
    for (const rank of [0, undefined]) {
      await expect(set(3, 1, rank)).rejects.toMatchObject({
        der: 'INVAL',
        message: expect.stringContaining('unknown parameter 3') as string,
      });
      await expect(set(1, -1, rank)).rejects.toMatchObject({ der: 'INVAL' });
    }
    await expect(set(0, ONCE, 1)).rejects.toMatchObject({ der: 'INVAL', message: expect.stringContaining('rank 1') as string });
    await expect(dcDebugSetParams(client, [0], 'failNum', 0.5)).rejects.toMatchObject({
      der: 'INVAL',
      message: expect.stringContaining('failNum: 0.5') as string,
    });
    await expect(dcDebugSetParams(client, [], 'failNum', 1)).rejects.toMatchObject({ der: 'UNREACH' });
    expect([await paramsOf(0), await paramsOf(1)].flat().map((params) => params?.[0])).toEqual([0, 0, 0, 0]);
  });
});

describe('a mark', () => {
  it('is one line in the log of every engine', async () => {
    const file = join(dir, 'engines.log');
    configureLogging({ file, mask: 'EMRG' });
    await dcDebugAddMark(client, [1, 0], 'test 5 begins');
    configureLogging({ mask: 'ERR' });
    expect(readFileSync(file, 'utf8').match(/ mark: test 5 begins$/gm)).toHaveLength(2);
  });

  it('has 1 to 1024 characters', async () => {
    await expect(dcDebugAddMark(client, [0], '')).rejects.toMatchObject({ der: 'INVAL' });
    await expect(dcDebugAddMark(client, [0], 'x'.repeat(1025))).rejects.toMatchObject({
      der: 'INVAL',
      message: expect.stringContaining('1025') as string,
    });
  });
});
