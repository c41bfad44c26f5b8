import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { DaosError } from '@daos/common';
import { DAOS_VERSION } from '@daos/control';
import { errorMessage, prometheusText } from '@daos/gurt';

import type { LogSource } from '../context.js';
import { networkScan } from './network_scan.js';

const run = promisify(execFile);
const COMMAND_TIMEOUT_MS = 30_000;
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
/** What tells most about a host. */
const SYSTEM_COMMANDS = ['uname -a', 'df -h', 'free -m', 'ip addr', 'ps -ef', 'lscpu', 'dmesg'];
/** What DAOS's dmg asks for by name, one after the other. Nothing else is run for a caller. */
const NAMED_COMMANDS = [
  'dmesg',
  'df -h',
  'mount',
  'ps axf',
  'top -bcn1 -w512',
  'lspci -D',
  'sysctl -a',
  'printenv',
  "rpm -qa --qf '(%{INSTALLTIME:date}): %{NAME}-%{VERSION}\n'",
];

/** Writes what commands of the system print, each to a file of its own: the named one, or those that tell most. */
export async function writeSystemInfo(named: string, folder: string): Promise<void> {
  if (named !== '' && !NAMED_COMMANDS.includes(named))
    throw new DaosError('INVAL', `this server does not run ${JSON.stringify(named)} for log collection`);
  for (const command of named === '' ? SYSTEM_COMMANDS : [named]) {
    // One that is not installed says so in its file.
    const text = await run('sh', ['-c', command], { timeout: COMMAND_TIMEOUT_MS, maxBuffer: OUTPUT_BYTES_MAX }).then(
      ({ stdout, stderr }) => stdout + stderr,
      (error: unknown) => `${command}: ${errorMessage(error)}\n`,
    );
    await write(folder, command.replace(/ '.*/s, ''), text);
  }
}

/** Writes what this server says of itself: its version, the metrics of its engines, or the host's cores and interfaces. */
export async function writeServerInfo({ harness }: LogSource, what: string, folder: string): Promise<void> {
  switch (what) {
    case 'daos_server version':
      return write(folder, what, `DAOS Control Server version ${DAOS_VERSION}\n`);
    case 'daos_metrics': {
      const ready = harness.instances.filter(({ state }) => state === 'Ready');
      if (ready.length === 0) throw new DaosError('UNREACH', 'no engine is running on this server: there are no metrics');
      for (const instance of ready) {
        const metrics = await instance.requireClient().readMetrics(COMMAND_TIMEOUT_MS);
        await write(folder, `${what} -S ${instance.index}`, await prometheusText([{ labels: {}, metrics }]));
      }
      return;
    }
    case 'dump-topology':
      return write(folder, `daos_server ${what}`, topologyText());
    default:
      throw new DaosError('INVAL', `this server does not run ${JSON.stringify(what)} for log collection`);
  }
}

function topologyText(): string {
  const { interfaces, numacount, corespernuma } = networkScan({ provider: '', excludeinterfaces: '' });
  return Array.from({ length: numacount }, (_, node) => {
    const devices = interfaces.filter(({ numanode }) => numanode === node).map(({ device, provider }) => `    ${device} (${provider})\n`);
    return `NUMA Node ${node}\n  CPU cores: ${corespernuma}\n  Network interfaces:\n${devices.join('')}`;
  }).join('');
}

/** Named after the command, as DAOS names it: `df_h`. */
function write(folder: string, command: string, text: string): Promise<void> {
  return writeFile(join(folder, command.replaceAll(' -', '_').replaceAll(' ', '_')), text, { mode: 0o600 });
}
