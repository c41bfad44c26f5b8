import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';

import { HostList, METRICS_PORT_DEFAULT, loadControlConfig, yamlText } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

/** `dmg telemetry config`: a configuration with which Prometheus reads all hosts of this system. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { installDir, system = 'prometheus', configPath } = context.options;
  if (system !== 'prometheus') throw new Error(`telemetry system ${JSON.stringify(system)} is not supported: use prometheus`);
  const { hostlist } = await loadControlConfig(typeof configPath === 'string' ? configPath : undefined);
  const hosts = HostList.parse(hostlist.join(','))
    .uniq()
    .names()
    .map((host) => `${host.replace(/:\d+$/, '')}:${METRICS_PORT_DEFAULT}`);
  const folder = resolve(String(installDir));
  const file = join(folder, 'prometheus.yml');
  if (existsSync(file)) throw new Error(`file already exists: ${file}`);
  const content = {
    global: { scrape_interval: '5s', evaluation_interval: '5s' },
    scrape_configs: [{ job_name: 'daos', static_configs: [{ targets: hosts }] }],
  };
  await mkdir(folder, { recursive: true });
  await writeFile(file, yamlText(content));
  context.io.print(`Wrote ${file}: start Prometheus with --config.file=${file}\n`);
  context.io.notice(`Servers export metrics only if their configuration sets telemetry_port: ${METRICS_PORT_DEFAULT}`);
  return { json: { config_file: file, targets: hosts } };
}
