import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';

import { copyLog } from '@daos/control/support';
import { collectLog, deviceLed, deviceSetFaulty, networkScan, planServerConfig, smdQuery, yamlText, type HostErrors } from '@daos/control';

import { loadServerConfig } from '../src/config/server_config.js';
import { TestSystem } from './server_harness.js';

let system: TestSystem;
let folder: string;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dsrv-host-'));
  system = await TestSystem.create(2);
  await system.start({ autoFormat: true });
  await system.waitJoined();
  await system.waitFor(() => readFileSync(system.logFile, 'utf8').includes('all 2 engines of this server have joined'));
});
afterAll(async () => {
  await system.remove();
  rmSync(folder, { recursive: true, force: true });
});

const texts = (errors: HostErrors) =>
  errors
    .entries()
    .map(({ text }) => text)
    .join();

describe('devices of a host', () => {
  it('are those of its engines, by rank or UUID, with their health', async () => {
    const all = await smdQuery(system.client, { about: 'devices' });
    const ranks = all.answers[0]?.response.ranks ?? [];
    expect(ranks.flatMap(({ rank, devices }) => devices.map(({ ctrlr }) => [rank, ctrlr?.pciAddr])).sort()).toEqual([
      [0, '/dev0'],
      [1, '/dev1'],
    ]);
    const one = await smdQuery(system.client, { about: 'devices', rank: 1, health: true });
    expect(one.answers[0]?.response.ranks).toMatchObject([{ rank: 1, devices: [{ ctrlr: { healthStats: { bioReadErrs: 3 } } }] }]);
  });

  it('are set faulty where they are, and an event tells of it', async () => {
    const uuid = '11111111-1111-4111-8111-111111111111';
    const { answers } = await deviceSetFaulty(system.client, uuid);
    expect(answers[0]?.response.ranks).toMatchObject([{ rank: 1, results: [{ status: 0, device: { uuid } }] }]);
    await system.waitFor(() => /RAS id: \[device_set_faulty\] .*rank: \[1\]/.test(readFileSync(system.logFile, 'utf8')));
  });

  it('have to be named rightly', async () => {
    const missing = '22222222-2222-4222-8222-222222222222';
    expect(texts((await deviceSetFaulty(system.client, missing)).errors)).toContain(
      `mapping device identifiers to engine: ids requested but not found: [${missing}]`,
    );
    expect(texts((await deviceLed(system.client, 'all', { action: 'check' })).errors)).toContain(
      'req id entry "all" is neither a valid device pci address or uuid',
    );
  });
});

it('the configuration that is planned for this host is a valid one', async () => {
  const { answers, errors } = await networkScan(system.client, { provider: 'all' });
  expect(errors.isEmpty).toBe(true);
  const offer = answers[0]?.response;
  expect(offer?.interfaces.length).toBeGreaterThan(0);
  const wishes = { replicas: ['localhost'], engines: 2, scmOnly: false, tmpfs: false, insecure: true };
  const config = planServerConfig({ interfaces: [], numacount: 1, corespernuma: 1, ...offer, memoryBytes: 0n }, wishes);
  const path = join(folder, 'daos_server.yml');
  writeFileSync(path, yamlText(config));
  expect(loadServerConfig(path).engines.map(({ fabricPort }) => fabricPort)).toEqual([31416, 32416]);
  expect(texts((await networkScan(system.client, { provider: 'bogus' })).errors)).toMatch(/DER_HG/);
});

describe('log collection', () => {
  it('puts configuration and logs into a folder of the host', async () => {
    const params = { folder: join(folder, 'logs'), kind: 'ControlLogs' };
    for (const what of ['config', 'logs'] as const) expect(texts((await collectLog(system.client, what, params)).errors)).toBe('');
    const place = join(params.folder, hostname().split('.')[0] ?? '');
    expect(readdirSync(place).sort()).toEqual(['ControlLogs', 'DaosServerConfig']);
    expect(readFileSync(join(place, 'ControlLogs', 'server.log'), 'utf8')).toMatch(/joined the system/);
    expect(texts((await collectLog(system.client, 'logs', { folder: 'relative' })).errors)).toMatch(/DER_INVAL/);
    expect(texts((await collectLog(system.client, 'logs', { ...params, kind: 'Diaries' })).errors)).toMatch(/unknown log type "Diaries"/);
  });

  it('copies the lines of a period with those that belong to them', async () => {
    const source = join(folder, 'source.log');
    writeFileSync(source, 'INFO 2026/01/01 23:59:59 a\n  more of a\nINFO 2026/01/02 00:00:00 b\n  more of b\nINFO 2026/01/03 00:00:00 c\n');
    await copyLog(source, `${source}.copy`, { from: '2026/01/02 00:00:00', to: '2026/01/02 23:59:59' });
    expect(readFileSync(`${source}.copy`, 'utf8')).toBe('INFO 2026/01/02 00:00:00 b\n  more of b\n');
  });

  it('says why a log cannot be copied; the server goes on', async () => {
    const source = join(folder, 'source.log');
    await expect(copyLog(source, folder, undefined)).rejects.toThrow(/EISDIR/);
    await expect(copyLog(folder, `${source}.copy`, undefined)).rejects.toThrow(/EISDIR/);
    // a full disk is noticed while lines are read that are not copied
    writeFileSync(source, `2026/01/01 00:00:00 a\n${'2026/01/02 00:00:00 b\n'.repeat(100_000)}`);
    await expect(copyLog(source, '/dev/full', { from: '2026/01/01', to: '2026/01/01 23:59:59' })).rejects.toThrow(/ENOSPC/);
  });
});
