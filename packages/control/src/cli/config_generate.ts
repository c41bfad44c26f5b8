import { parseUnsigned } from '@daos/gurt';

import type { HostOffer, NetClass } from '../config/server_config_plan.js';
import { unsigned } from '../text/unsigned.js';
import type { CliOption, VerbContext, VerbResult } from './definition.js';

const PORT_MAX = 65_535;

function netClass(text: string): string {
  if (text !== 'ethernet' && text !== 'infiniband') throw new Error(`invalid choice ${JSON.stringify(text)}, use ethernet or infiniband`);
  return text;
}

function ports(text: string): number[] {
  return text.split(',').map((part) => {
    const port = parseUnsigned(part.trim(), 1, PORT_MAX);
    if (port === undefined) throw new Error(`${JSON.stringify(part)} is not a valid port`);
    return port;
  });
}

/** The options of `config generate` that dmg and daos_server share. */
export const CONFIG_GENERATE_OPTIONS: readonly CliOption[] = [
  { flags: '-r, --ms-replicas <hosts>', description: 'management service replicas, an odd number of hosts (default: localhost)' },
  { flags: '-a, --access-points <hosts>', description: 'former name of --ms-replicas', hidden: true },
  {
    flags: '-e, --num-engines <count>',
    description: 'number of engines per server (default: one per NUMA node)',
    parse: unsigned,
    typeName: 'int',
  },
  { flags: '-s, --scm-only', description: 'configure only the SCM tier, with no data tier' },
  { flags: '-c, --net-class <class>', description: 'network class: ethernet or infiniband (default: detected)', parse: netClass },
  { flags: '-p, --net-provider <provider>', description: 'fabric provider' },
  { flags: '-t, --use-tmpfs-scm', description: 'use a RAM disk (tmpfs) for the first tier instead of persistent memory or a directory' },
  {
    flags: '-m, --control-metadata-path <dir>',
    description: 'keep the metadata on SSDs, with this directory as control_metadata; needs --use-tmpfs-scm',
  },
  { flags: '-f, --fabric-ports <ports>', description: 'first port of each engine', parse: ports },
];

/** Prints a `daos_server.yml` for the hardware that `scan` finds. Throws when it cannot satisfy the options. */
export async function generateConfig({ options, io }: VerbContext, program: string, scan: () => Promise<HostOffer>): Promise<VerbResult> {
  const { planServerConfig } = await import('../config/server_config_plan.js');
  const { yamlText } = await import('../text/yaml_text.js');
  const config = planServerConfig(await scan(), {
    replicas: [String(options.msReplicas ?? options.accessPoints ?? 'localhost')],
    engines: options.numEngines as number | undefined,
    scmOnly: options.scmOnly === true,
    tmpfs: options.useTmpfsScm === true,
    controlMetadataPath: options.controlMetadataPath as string | undefined,
    netClass: options.netClass as NetClass | undefined,
    provider: options.netProvider as string | undefined,
    fabricPorts: options.fabricPorts as readonly number[] | undefined,
    insecure: options.insecure === true,
  });
  io.print(
    `# Made by \`${program} config generate\`. Sizes (GiB), directories and devices are a starting point: adapt them to your servers' disks.\n`,
  );
  io.print(yamlText(config));
  return { json: config };
}
