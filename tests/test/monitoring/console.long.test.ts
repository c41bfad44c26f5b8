import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type Container, type Daos } from '@daos/client';
import { ControlClient, hostActivity, loadControlConfig, poolQuery } from '@daos/control';
import { until } from '@daos/gurt/testing';
import { unaryMethod } from '@daos/proto';
import { ClusterEventReq, ClusterEventResp } from '@daos/proto/shared/event';
import { chromium, type Browser, type Locator, type Page } from 'playwright-core';

import { TempSystem } from '../../src/index.js';

const CHROMIUM = (process.env['PATH'] ?? '')
  .split(':')
  .map((directory) => join(directory, 'chromium'))
  .find((path) => existsSync(path));
const SCREENSHOTS = process.env['DAOS_TEST_SCREENSHOTS'];
const RANKS = [0, 1, 2, 3];
const CLUSTER_EVENT = unaryMethod('/mgmt.MgmtSvc/ClusterEvent', ClusterEventReq, ClusterEventResp);

(CHROMIUM === undefined ? describe.skip : describe)('dmg console in Chromium', () => {
  let temp: TempSystem;
  let admin: ControlClient;
  let daos: Daos;
  let container: Container;
  let server: ChildProcess;
  let url: string;
  let browser: Browser;
  let page: Page;
  /** Exceptions of the page, and violations of its content security policy. */
  const pageErrors: string[] = [];

  beforeAll(async () => {
    // The test decides when a rank is excluded.
    temp = await TempSystem.start({ engines: RANKS.length, targets: 1, engineEnv: { SWIM_SUSPECT_TIMEOUT: '600000' } });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    daos = await daosInit({ agentDir: temp.system.agentDir });
    await (await daos.poolConnect('tank', { mode: 'rw' })).contDestroy('home');
    container = await createContainer();
    const [command, ...args] = temp.system.program('dmg', 'dmg', '-o', temp.system.controlConfig, 'console', '--listen', '127.0.0.1:0');
    const child = spawn(command, args, { env: { ...process.env, NODE_OPTIONS: '' }, stdio: ['ignore', 'pipe', 'inherit'] });
    server = child;
    url = String((await once(child.stdout, 'data'))[0]).replace(/^Web console: (\S+)\n$/, '$1');
    browser = await chromium.launch({ executablePath: CHROMIUM!, args: ['--disable-gpu', '--disable-quic'] });
    page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
    page.setDefaultTimeout(0);
    page.on('pageerror', (error) => pageErrors.push(error.message));
    page.on('console', (message) => /Content Security|Trusted/.test(message.text()) && pageErrors.push(message.text()));
    await page.clock.install();
  });
  afterEach(() => expect(pageErrors).toEqual([]));
  afterAll(async () => {
    server.kill('SIGKILL');
    await browser.close();
    admin.close();
    await temp.remove();
  });

  const region = (name: string): Locator => page.getByRole('region', { name, exact: true });
  const shows = (name: string, text: string | RegExp): Promise<void> => region(name).filter({ hasText: text }).waitFor();
  const containerRow = (table: string): Locator =>
    page.getByRole('group', { name: table, exact: true }).getByRole('row', { name: 'datasets' });
  const nextCommand = (): Promise<string> => page.getByRole('group', { name: 'Next command' }).locator('code').innerText();

  async function createContainer(): Promise<Container> {
    const pool = await daos.poolConnect('tank', { mode: 'rw' });
    await pool.contCreate({ label: 'datasets', props: { rd_fac: '2', rd_lvl: '1', quota: '1GB', total_quota: '2GB' } });
    return pool.contOpen('datasets', { mode: 'rw' });
  }

  async function becomes(status: string): Promise<void> {
    await page.getByRole('status').getByText(status).waitFor();
    if (SCREENSHOTS !== undefined) await page.screenshot({ path: join(SCREENSHOTS, `${status.toLowerCase()}.png`), fullPage: true });
  }

  async function dmg(command: string): Promise<void> {
    expect(await temp.dmg(command.split(' '))).toMatchObject({ code: 0, stderr: '' });
  }

  /** Waits for the sum of a metric over the engines. A reading omits an engine that is slow to respond. */
  function reaches(metric: string, isExpected: (total: number) => boolean): Promise<void> {
    return until(async () => {
      const { answers } = await hostActivity(admin, [metric]);
      return isExpected(answers.flatMap(({ response }) => response.engines).reduce((sum, { totals }) => sum + totals[0]!.value, 0));
    }, 100);
  }

  it('asks for the token, takes it from the printed URL, and removes it from the address bar', async () => {
    const [bare = ''] = url.split('#');
    await page.goto(bare);
    await page.getByLabel('Token').fill('not the token');
    await page.keyboard.press('Enter');
    expect(await page.getByRole('alert').innerText()).toMatch(/refused/);
    await page.goto(url);
    await becomes('Healthy');
    expect(page.url()).toBe(bare);
  });

  it('shows the tolerated failures, ranks, targets and containers', async () => {
    expect(await region('Failures tolerated').locator('dd').allInnerTexts()).toEqual(['2', '1', '0']);
    await reaches('engine_pool_svc_failures_tolerated', (total) => total === 1);
    expect(await region('Ranks').getByText('Joined', { exact: true }).count()).toBe(RANKS.length);
    await containerRow('Containers').getByRole('meter').waitFor({ state: 'attached' });
    expect(await page.getByRole('row', { name: 'datasets' }).innerText()).toMatch(/^datasets\s+0 B\s+1 GB\s+0%\s+0 B\s+2 GB\s+2\s+2$/);
    expect(await region('Disks').count()).toBe(0);
    await page.getByRole('meter', { name: /^Rank 3, target 0, data: .* of \d.* used$/ }).waitFor();
  });

  it('shows the I/O of a client, whose transactions are counted', async () => {
    const kv = await container.kv('values');
    const isMeasured = async (name: string): Promise<boolean> =>
      (await region(name).locator('dd').allInnerTexts()).filter((text) => /[1-9]/.test(text)).length === 2;
    let written = 0;
    await until(async () => {
      await kv.put(`key ${written}`, Buffer.alloc(10_000));
      await kv.get(`key ${written++}`);
      return (await isMeasured('IOPS')) && (await isMeasured('Throughput')) && isMeasured('Mean latency');
    }, 50);
    // Each of the two other replicas is told of each update.
    await reaches('engine_pool_entries_dtx_batched_total', (total) => total >= 2 * written);
    await reaches('engine_pool_ops_dtx_commit', (total) => total > 0);
    await reaches('engine_io_dtx_committed', (total) => total >= 2 * written);
    await reaches('engine_pool_dtx_active', (total) => total === 0);
  });

  it('shows markup in an event as text', async () => {
    const msg = '<b>bold</b> & <img src="logo.svg">';
    await admin.callMs('ClusterEventReq', CLUSTER_EVENT, ClusterEventReq.fromPartial({ sequence: 1n, event: { msg, timestamp: '2030' } }));
    await shows('Events', msg);
    expect(await region('Events').locator('b, img').count()).toBe(0);
  });

  it('links to the page for files of a gateway', async () => {
    const gateway = { url: 'http://127.0.0.1:9000', webUrl: 'http://127.0.0.1:9001/', isServing: true };
    await page.route('**/api/host', (route) => route.fulfill({ json: { disks: [{ path: '/disk', state: 'ok' }], gateway, problems: [] } }));
    await page.reload();
    expect(await region('Gateway').getByRole('link').getAttribute('href')).toBe(gateway.webUrl);
    await page.unrouteAll();
    await page.reload();
  });

  it('works by keyboard, in both themes, and on a narrow screen', async () => {
    const background = (): Promise<string> => page.evaluate('getComputedStyle(document.documentElement).backgroundColor');
    await page.reload();
    await becomes('Healthy');
    const light = await background();
    await page.emulateMedia({ colorScheme: 'dark' });
    expect(await background()).not.toBe(light);
    // four links, the theme, the pool
    for (const key of [...Array<string>(5).fill('Tab'), 'ArrowDown', 'Tab', 'Enter']) await page.keyboard.press(key);
    expect(await background()).toBe(light);
    await containerRow('Containers').waitFor({ state: 'detached' });
    await page.keyboard.press('Enter');
    await containerRow('Containers').waitFor();
    await page.setViewportSize({ width: 360, height: 700 });
    await until(async () => (await page.evaluate('document.documentElement.scrollWidth')) === 360);
    await page.setViewportSize({ width: 1280, height: 900 });
  });

  it('is degraded after an engine is killed, rebuilds, and is healthy again', async () => {
    // With one replica of the service, no query of the pool waits for an election or for the paused engine.
    await dmg('pool destroy --force --recursive tank');
    await dmg('pool create --size=2GB --nsvc=1 tank');
    await (await (await createContainer()).kv('values')).put('key', 'value');
    await daos.close();
    const { serviceLeader } = await poolQuery(admin, 'tank', []);
    const [killed, stalled] = RANKS.filter((rank) => rank !== serviceLeader);
    await dmg(`system stop --force --ranks=${killed}`);
    await becomes('Degraded');
    await shows('Health', `tank: rank ${killed} does not respond`);
    expect(await nextCommand()).toBe(`dmg system start --ranks=${killed}`);
    expect(await region('Failures tolerated').locator('dd').first().innerText()).toBe('1');

    // The rebuild waits for this engine, and would otherwise end between two polls.
    const storage = temp.storageOf(stalled!);
    const paused = temp.system.enginePids().find((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(storage))!;
    process.kill(paused, 'SIGSTOP');
    try {
      await dmg(`pool exclude --force --ranks=${killed} tank`);
      await becomes('Rebuilding');
      await page.getByRole('progressbar', { name: 'Rebuild of tank' }).waitFor();
      await shows('Ranks', new RegExp(`Rank ${stalled}127[\\d.:]+Unresponsive`));
      await reaches('engine_pool_svc_degraded', (total) => total === 1);
    } finally {
      process.kill(paused, 'SIGCONT');
    }
    await dmg(`system exclude --ranks=${killed}`);
    await becomes('Healthy');
    await shows('Events', 'pool_rebuild_finished');
    await reaches('engine_pool_svc_degraded', (total) => total === 0);
  });

  it('stops showing health when its reports are late', async () => {
    const release = new AbortController();
    const held = new Promise<void>((resolve) => {
      void page.route('**/api/health', async (route) => {
        resolve();
        if (!release.signal.aborted) await once(release.signal, 'abort');
        await route.continue();
      });
    });
    await held;
    await page.clock.fastForward(11_000);
    await shows('Health', 'no recent report');
    expect(await page.getByText(/Healthy|Joined/).count()).toBe(0);
    release.abort();
    await becomes('Healthy');
  });

  it('is unreachable without the servers, and without the console, which exits with 0 at SIGTERM', async () => {
    await temp.system.killAll();
    await becomes('Unreachable');
    await shows('Health', 'management service does not respond');
    expect(await page.getByText(/Healthy|Joined/).count()).toBe(0);
    server.kill('SIGTERM');
    expect(await once(server, 'exit')).toEqual([0, null]);
    await shows('Health', 'console does not respond');
  });
});
