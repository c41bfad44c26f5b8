import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const MODULE = new URL('../../src/xstream/slice_watch.js', import.meta.url).href;

/** Runs a program whose event loop has nothing else to do, and returns what it prints. */
async function run(body: string): Promise<unknown> {
  const program = `import { watchSlices } from '${MODULE}'; import { setTimeout as sleep } from 'node:timers/promises'; ${body}`;
  return JSON.parse((await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program])).stdout);
}

describe('the watch over long tasks', () => {
  it('reports a task that blocks the event loop, until it is stopped', async () => {
    const reports = await run(`
      const reports = [];
      const block = async () => { await sleep(1); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 150); await sleep(1); };
      const stop = watchSlices(100, (ms) => reports.push(ms));
      await block();
      stop();
      const before = reports.splice(0);
      await block();
      console.log(JSON.stringify([before.some((ms) => ms >= 149), reports]));`);
    expect(reports).toEqual([true, []]);
  });

  it('does not wake an idle thread', async () => {
    const iterations = await run(`
      let iterations = 0;
      watchSlices(-1, () => iterations++);
      await sleep(300);
      console.log(JSON.stringify(iterations));`);
    expect(iterations).toBeGreaterThan(0);
    expect(iterations).toBeLessThan(8);
  });
});
