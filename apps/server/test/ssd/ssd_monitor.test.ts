import { prometheusText } from '@daos/gurt';
import { FAKE_TIMEOUTS } from '@daos/gurt/testing';
import { NvmeDevState, SmdDevice } from '@daos/proto/ctl/smd';
import type { RASEvent } from '@daos/proto/shared/event';
import { jest } from '@jest/globals';

import { rasEventName } from '../../src/events/ras_event.js';
import { ssdMetrics } from '../../src/ssd/metrics.js';
import { CriticalWarning } from '../../src/ssd/smart_log.js';
import { SsdMonitor } from '../../src/ssd/ssd_monitor.js';
import { FakeSsd } from './fake_ssd.js';

function rig(ssds: FakeSsd[], bypassHealthCheck = false) {
  const engine = { index: 0, rank: 3, state: 'Ready', config: { bypassHealthCheck }, storage: { ssds: () => ssds } };
  const device = SmdDevice.fromPartial({ uuid: 'U', tgtIds: [0, 2], ctrlr: { pciAddr: '/a', devState: NvmeDevState.NORMAL } });
  const events: RASEvent[] = [];
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line);
  const monitor = new SsdMonitor({
    engines: [engine],
    host: 'storage2:10001',
    devicesOf: () => Promise.resolve([device]),
    publish: (event) => events.push(event),
    log: { notice: write, error: write },
  });
  const metrics = () => prometheusText(ssdMetrics(monitor.latest()));
  return { engine, device, events, lines, monitor, metrics, poll: () => monitor.poll(engine) };
}

afterEach(() => jest.useRealTimers());

it('polls twice a minute until it is stopped, and serves metrics without a read', async () => {
  jest.useFakeTimers(FAKE_TIMEOUTS);
  const ssd = new FakeSsd(1, '/a');
  const { monitor, events, metrics } = rig([ssd, new FakeSsd(1, '/second-partition')]);
  monitor.start();
  await jest.advanceTimersByTimeAsync(60_000);
  monitor.stop();
  await jest.advanceTimersByTimeAsync(60_000);
  jest.useRealTimers();
  const samples = (await metrics())
    .split('\n')
    .filter((line) => /^engine_nvme_(temp_current|reliability_percentage_used|failing)/.test(line));
  expect(samples.sort()).toEqual([
    'engine_nvme_failing{device="0000:81:00.0",rank="3"} 0',
    'engine_nvme_reliability_percentage_used{device="0000:81:00.0",rank="3"} 7',
    'engine_nvme_temp_current{device="0000:81:00.0",rank="3"} 313',
  ]);
  expect([ssd.reads, events]).toEqual([2, []]);
});

it('reads the SSDs of an engine with bypass_health_chk only on request, and reports nothing', async () => {
  const ssd = new FakeSsd(1, '/a');
  ssd.warn(CriticalWarning.RELIABILITY);
  const { engine, monitor, events, poll } = rig([ssd], true);
  await poll();
  expect(ssd.reads).toBe(0);
  expect(await monitor.read(engine)).toMatchObject([{ log: { criticalWarning: 4 } }]);
  expect([events, monitor.latest()]).toEqual([[], []]);
});

it('logs once that a log cannot be read, and keeps the warning until the SSD is exchanged', async () => {
  const ssd = new FakeSsd(1, '/a');
  const ssds = [ssd];
  const { events, lines, metrics, poll } = rig(ssds);
  ssd.warn(CriticalWarning.RELIABILITY);
  await poll();
  ssd.failure = new Error('no helper');
  for (let i = 0; i < 3; i++) await poll();
  expect(lines).toEqual(['cannot read the SMART log of SSD 0000:81:00.0: no helper']);
  expect((await metrics()).match(/^engine_.*/gm)?.map((line) => line.replace(/{.*}/, ''))).toEqual([
    'engine_nvme_failing 1',
    'engine_nvme_smart_unreadable 1',
  ]);
  ssds[0] = Object.assign(new FakeSsd(1, '/a', 'new'), { failure: ssd.failure });
  await poll();
  await poll();
  expect(events.map(rasEventName)).toEqual([...Array<string>(4).fill('device_health_warning'), 'device_health_cleared']);
});

it('gives up a read that hangs, and still reports the other SSDs', async () => {
  jest.useFakeTimers(FAKE_TIMEOUTS);
  const [hung, worn] = [new FakeSsd(1, '/a'), new FakeSsd(2, '/b')];
  hung.smartLog = () => new Promise(() => {});
  worn.warn(CriticalWarning.SPARE);
  const { events, lines, poll } = rig([hung, worn]);
  await Promise.all([poll(), jest.advanceTimersByTimeAsync(60_000)]);
  expect([lines, events]).toMatchObject([[expect.stringContaining('does not respond')], [{ hwId: '0000:82:00.0' }]]);
});

describe('the advice', () => {
  async function adviceFor(ssds: FakeSsd[], bit: number, devState = NvmeDevState.NORMAL): Promise<string | undefined> {
    const { device, events, poll } = rig(ssds);
    Object.assign(device.ctrlr!, { devState });
    for (const ssd of ssds) ssd.warn(bit);
    await poll();
    return events[0]?.msg;
  }

  it('drains a data device before it takes it out of service', async () => {
    expect(await adviceFor([new FakeSsd(1, '/a')], CriticalWarning.RELIABILITY)).toBe(
      'warning: SSD 0000:81:00.0 (serial S1) of rank 3 reports degraded reliability; ' +
        'drain it in each pool: dmg pool drain --ranks=3 --target-idx=0,2 POOL; ' +
        'after the rebuilds, run: dmg storage set nvme-faulty --host storage2:10001 --uuid U; ' +
        'then exchange it, and run: dmg storage replace nvme --host storage2:10001 --old-uuid U --new-uuid NEW',
    );
  });

  it('omits the steps that a faulty device or a spare does not need', async () => {
    const ssds = [new FakeSsd(1, '/a'), new FakeSsd(2, '/spare')];
    expect(await adviceFor(ssds, CriticalWarning.READ_ONLY, NvmeDevState.EVICTED)).toMatch(
      /media; exchange it, and run: dmg storage replace .*; warning: SSD 0000:82:00.0 .*media; exchange it: it holds no data$/,
    );
  });

  it('replaces the rank for the SSD with its metadata', async () => {
    expect(await adviceFor([new FakeSsd(1, '/a'), new FakeSsd(2, undefined)], CriticalWarning.SPARE)).toMatch(
      /^warning: SSD 0000:82:00.0 .*: dmg system replace --rank=3 --with=NEW --wait$/,
    );
  });

  it('begins with the cooling of an SSD that is only hot', async () => {
    expect(await adviceFor([new FakeSsd(1, '/a')], CriticalWarning.TEMPERATURE)).toMatch(/limits; check its cooling, .*dmg pool drain/);
  });
});
