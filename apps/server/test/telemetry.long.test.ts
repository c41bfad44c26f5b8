import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { storageFormat, systemStop } from '@daos/control';
import { DrpcModule, DrpcServer, drpcCall, type DrpcHandler } from '@daos/drpc';
import { encodeMetrics, findFreePorts, type MetricSnapshot } from '@daos/gurt';

import { EngineClient } from '../src/harness/engine_client.js';
import { EngineScraper, type ScrapedInstance } from '../src/telemetry/engine_scraper.js';
import { TestSystem } from './server_harness.js';

const TOLD: MetricSnapshot = { path: 'sched/total_time/xs_2', type: 'counter', description: 'Total running time', unit: 'ms', value: 7 };

describe('the scraper of engines', () => {
  let dir: string;
  let servers: DrpcServer[];
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'scrape-'));
    servers = [];
  });
  afterEach(async () => {
    await Promise.all(servers.map((server) => server.close()));
    rmSync(dir, { recursive: true });
  });

  /** An engine whose telemetry module is `handler`. */
  function engine(index: number, handler: DrpcHandler, state: ScrapedInstance['state'] = 'Ready'): ScrapedInstance {
    const path = join(dir, `${index}.sock`);
    const server = DrpcServer.listen(path);
    server.register(DrpcModule.TELEMETRY, handler);
    servers.push(server);
    return { index, state, rank: 10 + index, requireClient: () => new EngineClient(path, drpcCall) };
  }

  const tells: DrpcHandler = () => Promise.resolve(encodeMetrics({ index: 0, metrics: [TOLD] }));

  it('labels the metrics of each engine with its rank', async () => {
    const instances = [engine(0, tells), engine(1, tells), engine(2, tells, 'Stopped')];
    const text = await new EngineScraper({ instances, log: { error: () => undefined } }).text();
    expect(text.split('\n')).toEqual(
      expect.arrayContaining([
        '# HELP engine_sched_total_time Total running time',
        '# TYPE engine_sched_total_time counter',
        'engine_sched_total_time{xstream="2",rank="10"} 7',
        'engine_sched_total_time{xstream="2",rank="11"} 7',
        'engine_scrape_failures{rank="10"} 0',
        expect.stringMatching(/^engine_build_info\{version="2\.9\.100",package_version="\d+\.\d+\.\d+",commit="[\w-]+"\} 1$/),
      ]),
    );
    expect(text).not.toContain('rank="12"');
  });

  it('leaves an engine out that does not answer in time, counts it, and complains once', async () => {
    const lines: string[] = [];
    let isStuck = true;
    const stuck = engine(1, (...call) => (isStuck ? new Promise<never>(() => undefined) : tells(...call)));
    const scraper = new EngineScraper({
      instances: [engine(0, tells), stuck],
      log: { error: (line) => lines.push(line) },
      timeoutMs: 1000,
    });
    await scraper.text();
    const text = await scraper.text();
    expect(text).toContain('engine_sched_total_time{xstream="2",rank="10"} 7');
    expect(text).not.toContain('engine_sched_total_time{xstream="2",rank="11"}');
    expect(text).toContain('engine_scrape_failures{rank="11"} 2');
    expect(lines).toEqual([expect.stringMatching(/^cannot read the metrics of engine 1: .*DER_TIMEDOUT/)]);
    isStuck = false;
    expect(await scraper.text()).toContain('engine_sched_total_time{xstream="2",rank="11"} 7');
  });

  it('asks engines once for all who scrape at the same time', async () => {
    let calls = 0;
    const counted = engine(0, (...call) => {
      calls++;
      return tells(...call);
    });
    const scraper = new EngineScraper({ instances: [counted], log: { error: () => undefined } });
    const [one, two] = await Promise.all([scraper.text(), scraper.text()]);
    expect([one === two, calls]).toEqual([true, 1]);
  });
});

describe('daos_server with a telemetry_port', () => {
  let system: TestSystem;
  afterEach(() => system.remove());

  const metrics = async (port: number) => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();

  it('tells the metrics of all its engines, and stops with them', async () => {
    const port = await findFreePorts(1);
    system = await TestSystem.create(2);
    await system.start({ autoFormat: true }, `telemetry_port: ${port}`);
    // Either engine may be the first that is ready.
    await system.waitFor(async () => {
      const ready = await metrics(port);
      return [0, 1].every((rank) => ready.includes(`engine_fake_targets{target="0",rank="${rank}"} 2`));
    });
    system.tell('metrics_garbage');
    const text = await metrics(port);
    expect(text).toContain('engine_scrape_failures{rank="0"} 1');
    expect(text).toContain('engine_fake_targets{target="0",rank="1"} 2');
    await system.stop();
    await expect(metrics(port)).rejects.toThrow();
  });

  it('is alive from the start, and ready only while its engines run', async () => {
    const port = await findFreePorts(1);
    const probe = async (path: string) => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`);
      return `${response.status} ${await response.text()}`;
    };
    system = await TestSystem.create();
    await system.start({}, `telemetry_port: ${port}`);
    await system.waitFor(async () => (await probe('/readyz')) === '503 engine 0: AwaitFormat\n');
    expect(await probe('/livez')).toBe('200 ok\n');
    await storageFormat(system.client);
    await system.waitFor(async () => (await probe('/readyz')) === '200 ok\n');
    await systemStop(system.client, { force: true });
    expect([await probe('/readyz'), await probe('/livez')]).toEqual(['503 engine 0: Stopped\n', '200 ok\n']);
  });

  it('starts all the same when the port is taken', async () => {
    const taken = createServer();
    await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve));
    const { port } = taken.address() as AddressInfo;
    try {
      system = await TestSystem.create();
      await system.start({ autoFormat: true }, `telemetry_port: ${port}`);
      await system.waitJoined();
      expect(readFileSync(system.logFile, 'utf8')).toContain(`telemetry exporter: cannot listen on 127.0.0.1:${port}: listen EADDRINUSE`);
    } finally {
      taken.close();
    }
  });
});
