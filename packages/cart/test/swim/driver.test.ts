import { Hlc } from '@daos/common';
import { faults, telemetry } from '@daos/gurt';
import { ManualClock, until } from '@daos/gurt/testing';

import {
  cartListen,
  SWIM_DROP_FAULT,
  SwimDriver,
  swimDropFault,
  SwimStatus,
  type CartContext,
  type SwimEvent,
  type SwimParameters,
} from '../../src/index.js';
import { SWIM_PING } from '../../src/swim/rpc.js';

const PARAMETERS: SwimParameters = { periodMs: 50, suspectTimeoutMs: 1500, pingTimeoutMs: 300, subgroupSize: 2 };
const SIZE = 3;

interface Engine {
  readonly context: CartContext;
  readonly swim: SwimDriver;
  readonly events: SwimEvent[];
}

/** Waits until something holds, however slow the machine is; the test's own time-out ends it. */
async function startEngine(rank: number): Promise<Engine> {
  const hlc = new Hlc();
  const context = await cartListen({ host: '127.0.0.1', port: 0, tag: 0, rank, hlc, faultHook: swimDropFault(() => rank) });
  const events: SwimEvent[] = [];
  const swim = new SwimDriver({ context, hlc, rank, parameters: PARAMETERS, tag: 0, onEvent: (event) => events.push(event) });
  return { context, swim, events };
}

async function startGroup(): Promise<Engine[]> {
  const engines = await Promise.all(Array.from({ length: SIZE }, (_, rank) => startEngine(rank)));
  const uris = engines.map(({ context }, rank) => ({ rank, uri: context.uri }));
  for (const { context } of engines) context.setGroup(uris);
  const members = engines.map(({ swim }, rank) => ({ rank, incarnation: swim.incarnation }));
  for (const { swim } of engines) swim.setMembers(members);
  return engines;
}

async function stop(engines: readonly Engine[]): Promise<void> {
  for (const { swim, context } of engines) {
    swim.close();
    await context.close();
  }
}

describe('SWIM on contexts', () => {
  afterEach(() => faults.reset());

  it('tells both others, by a DEAD event with rank and incarnation, of a member whose messages are dropped', async () => {
    const engines = await startGroup();
    const [first, second] = engines;
    try {
      const pings = () => telemetry.metric('net/ofi+tcp/CM_SWIM_DELAY/ctx_0').snapshot().stats?.sampleSize ?? 0;
      await until(() => pings() >= 5 * SIZE * SIZE);
      expect(engines.flatMap(({ events }) => events.filter(({ type }) => type === 'DEAD'))).toEqual([]);
      const incarnation = first!.swim.stateOf(2)?.incarnation;
      faults.configure({ seed: 1, threadDefault: true, attributes: [{ id: SWIM_DROP_FAULT, argument: 'delay=0,rank=2' }] });
      const dead = { rank: 2, incarnation, type: 'DEAD', source: 'SWIM' };
      await until(() => [first, second].every((engine) => engine!.events.some(({ type }) => type === 'DEAD')));
      for (const engine of [first!, second!]) {
        expect(engine.events.filter(({ type }) => type === 'DEAD')).toEqual([dead]);
        expect(engine.swim.stateOf(2)?.status).toBe(SwimStatus.DEAD);
      }
    } finally {
      await stop(engines);
    }
  });

  it('takes a newer incarnation that somebody has heard of, and says when a rank is no member', async () => {
    const engines = await startGroup();
    try {
      const { swim, events } = engines[0]!;
      const newer = (swim.stateOf(1)?.incarnation ?? 0n) + 1_000_000n;
      swim.check(1, newer);
      expect(swim.stateOf(1)).toMatchObject({ incarnation: newer, status: SwimStatus.ALIVE });
      expect(events.at(-1)).toEqual({ rank: 1, incarnation: newer, type: 'ALIVE', source: 'SWIM' });
      expect(() => swim.check(9, 1n)).toThrow('rank 9 is not a member');
    } finally {
      await stop(engines);
    }
  });

  it('takes a message from a clock that is ahead for one without delay', async () => {
    const engines = await startGroup();
    const ahead = await cartListen({ host: '127.0.0.1', port: 0, tag: 0, rank: 1, hlc: new Hlc(() => Date.now() + 60_000) });
    ahead.setGroup([{ rank: 0, uri: engines[0]!.context.uri }]);
    try {
      const { output } = await ahead.call({ rank: 0, tag: 0 }, SWIM_PING, { updates: [] });
      expect(output.updates.find(({ id }) => id === 1n)?.delay).toBe(0);
    } finally {
      await ahead.close();
      await stop(engines);
    }
  });

  it('serves a context once', async () => {
    const engine = await startEngine(0);
    try {
      const again = (): SwimDriver =>
        new SwimDriver({ context: engine.context, hlc: new Hlc(), rank: 0, parameters: PARAMETERS, onEvent: () => {} });
      expect(again).toThrow('DER_EXIST');
    } finally {
      await stop([engine]);
    }
  });
});

describe('the fault that drops messages of SWIM', () => {
  afterEach(() => faults.reset());

  it('strikes after its delay, at its rank, and nothing else than SWIM', () => {
    const clock = new ManualClock();
    const [two, three] = [2, 3].map((rank) => swimDropFault(() => rank, clock));
    const at = (opcode: number) => ({ stage: 'request', opcode, rank: 0, tag: 1 }) as const;
    expect(two?.faultAt(at(SWIM_PING.opcode))).toBeUndefined();
    faults.configure({ seed: 1, threadDefault: true, attributes: [{ id: SWIM_DROP_FAULT, argument: 'delay=2,rank=2' }] });
    expect(two?.faultAt(at(SWIM_PING.opcode))).toBeUndefined();
    clock.advance(2000);
    expect(two?.faultAt(at(SWIM_PING.opcode))).toEqual({ action: 'drop' });
    expect(two?.faultAt(at(0x1000000))).toBeUndefined();
    expect(three?.faultAt(at(SWIM_PING.opcode))).toBeUndefined();
  });
});
