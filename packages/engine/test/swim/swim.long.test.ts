import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';

import { cartListen, defineRpc, TAG_SWIM, type GroupMember } from '@daos/cart';
import { Hlc } from '@daos/common';
import { ClusterEventReq, type RASEvent } from '@daos/proto/shared/event';

import { startEngine, type RunningEngine } from '../../src/index.js';

const MODULE = new URL('../busy_module.js', import.meta.url).href;
const RAS = { CLOCK_DRIFT: 4, SELF_TERMINATED: 5, SWIM_RANK_DEAD: 17 };
const NOTHING = defineRpc({ name: 'NOTHING', module: 0xf2, version: 1, index: 99, request: {}, reply: {} });
const PARAMETERS = { SWIM_PROTOCOL_PERIOD_LEN: '100', SWIM_PING_TIMEOUT: '90', SWIM_SUSPECT_TIMEOUT: '2500' };

describe('engines of one group', () => {
  let dir: string;
  let engines: RunningEngine[];
  /** What daos_server was told, by the rank that told it. */
  let events: { by: number; event: RASEvent }[];
  let onEvent: () => void;

  async function start(rank: number): Promise<RunningEngine> {
    return startEngine({
      modules: [{ url: MODULE, exportName: 'busyModule' }],
      targetCount: 1,
      storageDir: join(dir, String(rank)),
      socketDir: dir,
      standalone: {
        rank,
        server: async (_module, _method, body) => {
          const { event } = ClusterEventReq.decode(body);
          if (event) events.push({ by: rank, event });
          onEvent();
          return new Uint8Array(0);
        },
      },
    });
  }

  async function setGroup(version: number, members: readonly GroupMember[]): Promise<void> {
    await Promise.all(engines.map(({ xs }) => xs.updateGroup(version, members)));
  }

  function membersOf(running: readonly RunningEngine[]): GroupMember[] {
    return running.map(({ xs, uri }) => ({ rank: xs.engine.rank, uri, incarnation: BigInt(100 + xs.engine.rank) }));
  }

  beforeAll(async () => {
    Object.assign(process.env, PARAMETERS);
    dir = mkdtempSync(join(tmpdir(), 'daos-swim-'));
    engines = await Promise.all([0, 1, 2].map(start));
    await setGroup(2, membersOf(engines));
  });
  beforeEach(() => {
    events = [];
    onEvent = () => undefined;
  });
  afterAll(async () => {
    await Promise.all(engines.map((engine) => engine.stop()));
    rmSync(dir, { recursive: true });
  });

  it('end one that they have excluded, after its last words', async () => {
    await setGroup(5, membersOf(engines));
    const script = fileURLToPath(new URL('./excluded_child.js', import.meta.url));
    const child = spawn(process.execPath, [script, join(dir, '3'), engines[0]?.uri ?? ''], { stdio: ['ignore', 'pipe', 'ignore'] });
    const said = text(child.stdout);
    const signal = await new Promise((resolve) => child.once('exit', (_code, by) => resolve(by)));
    expect([signal, (await said).trim()]).toEqual(['SIGKILL', String(RAS.SELF_TERMINATED)]);
  });

  it('report a peer whose clock is too far ahead, once', async () => {
    const reported = new Promise<void>((resolve) => (onEvent = resolve));
    const ahead = await cartListen({ host: '127.0.0.1', port: 0, tag: TAG_SWIM, hlc: new Hlc(() => Date.now() + 60_000) });
    ahead.setGroup([{ rank: 0, uri: engines[0]?.uri ?? '' }]);
    try {
      for (let i = 0; i < 3; i++) {
        await expect(ahead.call({ rank: 0, tag: TAG_SWIM }, NOTHING, {})).rejects.toMatchObject({ der: 'HLC_SYNC' });
      }
      await reported;
    } finally {
      await ahead.close();
    }
    expect(events.map(({ by, event: { id, rank, msg } }) => ({ by, id, rank, msg }))).toEqual([
      { by: 0, id: RAS.CLOCK_DRIFT, rank: 0, msg: 'clock drift detected' },
    ]);
  });

  it('hear each other in time while all their targets and system threads are held', async () => {
    const held = engines.map(({ xs }) => xs.onTarget(0, 'test.hold', 4000));
    const until = performance.now() + 4000;
    while (performance.now() < until) {
      const slice = performance.now() + 200;
      while (performance.now() < slice);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await Promise.all(held);
    expect(events).toEqual([]);
  });

  it('report one that is gone, each of them, with its incarnation', async () => {
    const reported = new Promise<void>((resolve) => {
      onEvent = () => {
        if (new Set(events.map(({ by }) => by)).size === 2) resolve();
      };
    });
    await engines[1]?.stop();
    await reported;
    for (const { event } of events) {
      expect([event.id, event.rank]).toEqual([RAS.SWIM_RANK_DEAD, 1]);
      expect(event.incarnation).toBeGreaterThan(0n);
    }
    expect(new Set(events.map(({ by }) => by))).toEqual(new Set([0, 2]));
  });
});
