import { Simulation } from '@daos/simulation';

import { SWIM_DEFAULTS } from '../../src/swim/parameters.js';
import { SWIM_PING, updatesToWire } from '../../src/swim/rpc.js';
import { SWIM_SIMULATION, SwimSystem, type Packet } from './swim_system.js';

const { periodMs, suspectTimeoutMs } = SWIM_DEFAULTS;
const PERIODS_MAX = 120;

/** Runs period by period until `isOver`. Messages are per member and period, and `receivedMax` is the peak of a live member in one period. */
function costUntil(system: SwimSystem, isOver: (periods: number) => boolean) {
  const { simulation, size } = system;
  const received = new Uint32Array(size);
  let [periods, messages, receivedMax] = [0, 0, 0];
  let longest: Packet['message']['updates'] = [];
  system.onSend = ({ to, message }) => {
    messages++;
    if (simulation.processes[to]!.isUp) receivedMax = Math.max(receivedMax, ++received[to]!);
    if (message.updates.length > longest.length) longest = message.updates;
  };
  for (; periods < PERIODS_MAX && !isOver(periods); periods++) {
    received.fill(0);
    simulation.run(simulation.nowMs + periodMs);
  }
  const bytesMax = SWIM_PING.request.encode({ updates: updatesToWire(longest) }).length;
  return { periods, messages: messages / size / periods, receivedMax, bytesMax };
}

describe.each([100, 1000])('failure detection among %i members', (size) => {
  let system: SwimSystem;
  let dead = 0;

  /** Crashes more members, and runs until every survivor knows of all deaths. */
  function lose(count: number) {
    const known = system.deaths().length;
    for (let i = 0; i < count; i++) system.simulation.processNamed(`n${dead++}`).crash();
    const expected = known + count * (size - dead);
    const cost = costUntil(system, () => system.events.length >= expected);
    expect(system.deaths().length).toBe(expected);
    expect(system.deaths().filter(({ rank }) => rank >= dead)).toEqual([]);
    return cost;
  }

  beforeAll(() => {
    system = new SwimSystem(new Simulation<Packet>({ ...SWIM_SIMULATION, seed: size }), size);
    system.simulation.run(4.5 * periodMs);
  });

  it('costs each member one ping and one reply per period', () => {
    const cost = costUntil(system, (periods) => periods === 4);
    expect(cost.messages).toBe(2);
    expect(cost.receivedMax).toBeLessThan(10);
    expect(cost.bytesMax).toBeLessThan(64);
  });

  it('spreads a death within a logarithmic number of periods after the suspicion timeout, at a constant cost per member', () => {
    const cost = lose(1);
    expect(cost.periods).toBeLessThanOrEqual(suspectTimeoutMs / periodMs + 3 + Math.log2(size));
    expect(cost.messages).toBeLessThan(3);
    expect(cost.receivedMax).toBeLessThan(15);
    expect(cost.bytesMax).toBeLessThan(100);
  });

  it('spreads the loss of a tenth of the members in messages of bounded size, with less than half a period more per death', () => {
    const cost = lose(size / 10);
    expect(cost.periods).toBeLessThanOrEqual(30 + size / 20);
    expect(cost.messages).toBeLessThan(3);
    expect(cost.receivedMax).toBeLessThan(50);
    expect(cost.bytesMax).toBeLessThan(256);
  });
});
