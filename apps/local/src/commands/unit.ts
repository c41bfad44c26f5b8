import { userInfo } from 'node:os';
import { resolve } from 'node:path';

import { installedProgram } from '../clients/client_host.js';
import { absentMount, placeOf } from '../disks/paths.js';
import { readRecord } from '../disks/record.js';
import { SECRET_VARIABLE, checkStartFlags, startOptions, takeCredentials, type StartFlags } from './options.js';

/** `daos_local unit`. */
export function runUnit(flags: StartFlags): void {
  checkStartFlags(flags);
  if (SECRET_VARIABLE in process.env) throw new Error(`every user can read a unit: use --secret-key-file instead of ${SECRET_VARIABLE}`);
  takeCredentials(flags, process.env);
  const dir = resolve(flags.dir);
  const command = installedProgram('local', 'daos_local', 'start', ...argumentsOf({ ...flags, dir }));
  if (command[1]?.includes('/_npx/')) {
    process.stderr.write('WARNING: the unit refers to the cache of npx; to keep the programs, install them with "npm install --global"\n');
  }
  process.stdout.write(`# Save as /etc/systemd/system/daos_local.service, then: systemctl enable --now daos_local
[Unit]
Description=DAOS on one host
Wants=network-online.target
After=network-online.target
RequiresMountsFor=${quoted(dir)}
${storageDependencies(dir, flags.disk).join('\n')}

[Service]
Type=exec
User=${userInfo().username}
ExecStart=${command.map((word) => quoted(word.replaceAll('$', '$$$$'))).join(' ')}
# daos_local stops its processes in order, and restarts those that are killed.
KillMode=mixed
OOMPolicy=continue
TimeoutStopSec=150
SuccessExitStatus=130
Restart=on-failure
RestartSec=5
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`);
}

/** The mounts of disks are waited for, but not required: the system starts without one that fails. */
function storageDependencies(dir: string, given: readonly string[] | undefined): string[] {
  const disks = given ?? readRecord(dir)?.places.flatMap((place) => place?.path ?? []);
  if (!disks) return [`RequiresMountsFor=${quoted(`${dir}/storage`)}`];
  const units = new Set(disks.map((disk) => mountUnitOf(absentMount(disk) ?? placeOf(disk).mountPoint)));
  return [...units].flatMap((unit) => [`Wants=${unit}`, `After=${unit}`]);
}

/** As `systemd-escape --path --suffix=mount`. */
function mountUnitOf(mountPoint: string): string {
  const escaped = mountPoint.slice(1).replace(/^\.|[^\w:./]/gu, (char) => Buffer.from(char).toString('hex').replace(/../g, '\\x$&'));
  return `${escaped.replaceAll('/', '-') || '-'}.mount`;
}

function argumentsOf(flags: StartFlags): string[] {
  return startOptions().flatMap((option) => {
    const value = flags[option.attributeName() as keyof StartFlags];
    if (value === undefined) return [];
    return value === true ? `--${option.name()}` : `--${option.name()}=${String(value)}`;
  });
}

/** In a unit, `%` starts a specifier even within quotes. */
function quoted(word: string): string {
  return /^[\w./:@+=,-]+$/.test(word) ? word : JSON.stringify(word).replaceAll('%', '%%');
}
