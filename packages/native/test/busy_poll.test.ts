import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';

import { until } from '@daos/gurt/testing';

import { BusyPoll } from '../src/index.js';

const SECOND_US = 1e6;
const HOUR_US = 3600 * SECOND_US;

if (availableParallelism() === 1) {
  it('does not poll on a host with one processor', () => expect(BusyPoll.open(SECOND_US)).toBeUndefined());
} else {
  describe('busy polling', () => {
    it('keeps the event loop awake while something is expected', async () => {
      // a thread that has to wait for a CPU may see no timer within a stretch of polling
      for (let timers = 0; timers < 3;) {
        const poll = BusyPoll.open(SECOND_US) as BusyPoll;
        const before = performance.eventLoopUtilization();
        poll.expect();
        expect(poll.isPolling).toBe(true);
        // libuv counts idle time only when it blocks
        for (await sleep(1); poll.isPolling; timers++, await sleep(1)) expect(performance.eventLoopUtilization(before).idle).toBe(0);
      }
    });

    it('ends a stretch of polling although its window is still open', async () => {
      const poll = BusyPoll.open(HOUR_US) as BusyPoll;
      poll.expect();
      expect(poll.isPolling).toBe(true);
      await until(() => !poll.isPolling, 1);
    });

    it('does not hold up the end of a thread', async () => {
      const module = new URL('../src/index.js', import.meta.url).href;
      const code = `import('${module}').then(({ BusyPoll }) => {
        BusyPoll.open(${SECOND_US}).expect();
        require('node:worker_threads').parentPort.postMessage('polling');
        setInterval(() => {}, 1000);
      })`;
      const worker = new Worker(code, { eval: true });
      await new Promise((resolve) => worker.once('message', resolve));
      expect(await worker.terminate()).toBe(1);
    });
  });
}
