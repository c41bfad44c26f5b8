import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { hlcToUnixNs } from '@daos/common';

interface Said {
  readonly first: readonly string[];
  readonly last: readonly string[];
  readonly events: readonly string[];
}

const MINUTE_MS = 60_000;
const script = fileURLToPath(new URL('./clock_child.js', import.meta.url));
const shift = new URL('./shift_clock.js', import.meta.url).href;
const highest = (values: readonly string[]): bigint => values.map(BigInt).reduce((a, b) => (a > b ? a : b));
const lowest = (values: readonly string[]): bigint => values.map(BigInt).reduce((a, b) => (a < b ? a : b));
const aheadMs = (value: bigint): number => Number(hlcToUnixNs(value) / 1_000_000n) - Date.now();

describe('an engine whose host was set back while it was down', () => {
  let dir: string;
  beforeEach(() => (dir = mkdtempSync(join(tmpdir(), 'daos-clock-'))));
  afterEach(() => rmSync(dir, { recursive: true }));

  async function run(clockMs: number, end = ''): Promise<Said> {
    const child = spawn(process.execPath, ['--import', shift, script, dir, end], {
      env: { ...process.env, DAOS_TEST_CLOCK_MS: String(clockMs) },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    let text = '';
    child.stdout.on('data', (chunk: Buffer) => (text += String(chunk)));
    await new Promise((resolve) => child.once('close', resolve));
    return JSON.parse(text) as Said;
  }

  it.each(['stop', 'kill'])('goes on above all that it ever gave out, says so, and does not drift further away: %s', async (end) => {
    const startedMs = Date.now();
    const before = await run(MINUTE_MS, end);
    expect(Number(hlcToUnixNs(highest(before.last)) / 1_000_000n)).toBeGreaterThan(startedMs + MINUTE_MS);
    expect(before.events).toEqual([]);
    const after = await run(0, end);
    expect(lowest(after.first)).toBeGreaterThan(highest(before.last));
    expect(aheadMs(highest(after.last))).toBeLessThan(MINUTE_MS + 1000);
    expect(after.events).toEqual([expect.stringMatching(/^this host's clock was set back by \d\d s: /)]);
    const again = await run(0, end);
    expect(lowest(again.first)).toBeGreaterThan(highest(after.last));
    expect(aheadMs(highest(again.last))).toBeLessThan(MINUTE_MS + 1000);
  });

  it('waits for the host when that is a few seconds back', async () => {
    const before = await run(3000);
    const after = await run(0);
    expect(lowest(after.first)).toBeGreaterThan(highest(before.last));
    expect(aheadMs(highest(after.last))).toBeLessThan(100);
    expect(after.events).toEqual([]);
  });

  it('minds nothing when the host was put forward', async () => {
    const before = await run(-MINUTE_MS);
    const after = await run(0);
    expect(lowest(after.first)).toBeGreaterThan(highest(before.last));
    expect(aheadMs(highest(after.last))).toBeLessThan(100);
    expect(after.events).toEqual([]);
  });
});
