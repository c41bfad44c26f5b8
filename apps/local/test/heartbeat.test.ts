import { Duplex } from 'node:stream';

import { Heartbeat, mainThreadOf } from '../src/clients/heartbeat.js';

/** The sample at which a process is found hung that echoes the first `echoes` heartbeats. */
function hungAt(state: string, ticksPerSample: number, echoes = 1): number | undefined {
  const channel = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
  let cpuTicks = 0;
  const heartbeat = new Heartbeat(channel, () => ({ state, cpuTicks: (cpuTicks += ticksPerSample) }));
  for (let sample = 0; sample < 1000; sample++) {
    if (sample < echoes) channel.emit('data', '.');
    if (heartbeat.sample()) return sample;
  }
  return undefined;
}

it('a silent process is hung if it is stopped, blocked or spinning', () => {
  expect([hungAt('T', 0), hungAt('S', 0), hungAt('R', 100)]).toEqual([15, 15, 61]);
});

it.each([
  ['waits for the servers', 'S', 0, Infinity],
  ['is busy with requests', 'R', 100, Infinity],
  ['waits for a CPU', 'R', 0, 1],
  ['advances slowly', 'S', 1, 1],
  ['waits for a disk', 'D', 0, 1],
  ['is in a debugger', 't', 0, 1],
  ['has never echoed', 'S', 0, 0],
])('a process that %s is not hung', (_, state, ticks, echoes) => {
  expect(hungAt(state, ticks, echoes)).toBeUndefined();
});

it('the state of a thread comes from the kernel', () => {
  expect(mainThreadOf(process.pid)?.cpuTicks).toBeGreaterThan(0);
  expect(mainThreadOf(0)).toBeUndefined();
});
