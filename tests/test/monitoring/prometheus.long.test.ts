import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { appendFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { metricsList } from '@daos/control';
import { findFreePorts, pollUntil } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import { generateCertificates } from '@daos/security/certificates';
import { parse } from 'yaml';

import { TempSystem, WORKSPACE } from '../../src/index.js';
import { itWith } from '../../src/mounts.js';

interface Rules {
  readonly groups: readonly { readonly rules: readonly { readonly alert?: string; readonly expr: string }[] }[];
}
interface Dashboard {
  readonly templating: { readonly list: readonly { readonly query: string }[] };
  readonly panels: readonly { readonly targets?: readonly { readonly expr: string }[] }[];
}

const run = promisify(execFile);
const SHIPPED = join(WORKSPACE, 'packaging/admin/usr/share/daos/monitoring');
const CASES = join(WORKSPACE, 'tests/test/monitoring/alerts_test.yml');
const rules = (parse(readFileSync(join(SHIPPED, 'daos_alerts.yml'), 'utf8')) as Rules).groups.flatMap((group) => group.rules);
const dashboard = JSON.parse(readFileSync(join(SHIPPED, 'daos_dashboard.json'), 'utf8')) as Dashboard;
const panelQueries = dashboard.panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));

describe('the alert rules and the dashboard', () => {
  const certificates = mkdtempSync(join(tmpdir(), 'daos-certs-'));
  let temp: TempSystem;

  beforeAll(async () => {
    await generateCertificates(certificates, { keyBits: 2048 });
    temp = await TempSystem.start({ targets: 1, certificates });
  });
  afterAll(() => temp.remove().finally(() => rm(certificates, { recursive: true })));

  itWith('promtool')('fire in the cases of alerts_test.yml, which has one for each alert', async () => {
    expect((await run('promtool', ['test', 'rules', CASES])).stdout).toMatch(/SUCCESS/);
    const cases = readFileSync(CASES, 'utf8');
    const manual = readFileSync(join(WORKSPACE, 'docs/operations/monitoring.md'), 'utf8');
    const alerts = rules.flatMap(({ alert }) => alert ?? []);
    expect(alerts.filter((alert) => !cases.includes(`alertname: ${alert}\n`) || !manual.includes(`\`${alert}\``))).toEqual([]);
  });

  itWith('promtool')('have valid PromQL in every panel', async () => {
    const file = join(temp.work, 'panels.json');
    const records = panelQueries.map((query, i) => ({ record: `panel_${i}`, expr: query.replaceAll('$__rate_interval', '1m') }));
    await writeFile(file, JSON.stringify({ groups: [{ name: 'panels', rules: records }] }));
    expect((await run('promtool', ['check', 'rules', file])).stdout).toContain(`${panelQueries.length} rules found`);
  });

  it('name only metrics that an idle system exports, with the labels that they select by', async () => {
    const port = await findFreePorts(1);
    await temp.system.stopServer(0);
    await appendFile(temp.system.folder.serverConfig(0), `telemetry_port: ${port}\n`);
    temp.system.startServer(0);
    // It waits for the pool service.
    await until(async () => (await temp.dmg(['pool', 'query', 'tank'])).code === 0, 200);
    const queries = [...rules.map(({ expr }) => expr), ...panelQueries, ...dashboard.templating.list.map(({ query }) => query)];
    const named = [...new Set(queries.flatMap((query) => query.match(/(?<![\w:])engine_\w+/g) ?? []))];
    expect(named.length).toBeGreaterThan(30);
    const missing = async (): Promise<string[]> => {
      const exported = new Map((await metricsList({ host: '127.0.0.1', port })).map(({ name, metrics }) => [name, metrics[0]?.labels]));
      return named.filter((name) => {
        const labels = exported.get(name);
        // They exist only for retired ranks, and for SSDs.
        if (name === 'engine_retired' || name.startsWith('engine_nvme_')) return false;
        if (name.startsWith('engine_certificate_')) return labels?.['file'] === undefined;
        return labels?.['rank'] === undefined || name.startsWith('engine_pool_') !== 'pool' in labels;
      });
    };
    // The scrubber reports once it has started.
    await pollUntil(async () => (await missing()).length === 0, { everyMs: 500, timeoutMs: 60_000 });
    expect(await missing()).toEqual([]);
  });
});
