import { resolve } from 'node:path';

import { readInvitation } from '../access/invitation.js';
import { ownAccount } from '../account/account.js';
import { installedProgram } from '../clients/client_host.js';
import { pathsOf } from '../disks/assembly.js';
import { absentMount, placeOf } from '../disks/paths.js';
import { readRecord } from '../disks/record.js';
import {
  SECRET_VARIABLE,
  argumentsOf,
  checkStartFlags,
  connectOptions,
  startOptions,
  takeCredentials,
  type StartFlags,
} from './options.js';

/** `daos_local unit`. */
export async function runUnit({ connect, ...flags }: StartFlags & { readonly connect?: string }): Promise<void> {
  if (connect !== undefined) checkConnect(connect, flags);
  checkStartFlags(flags);
  if (SECRET_VARIABLE in process.env) throw new Error(`every user can read a unit: use --secret-key-file instead of ${SECRET_VARIABLE}`);
  takeCredentials(flags, process.env);
  const dir = resolve(flags.dir);
  const [name, verb] = connect === undefined ? ['daos_local', ['start']] : ['daos_connect', ['connect', resolve(connect)]];
  const command = installedProgram('local', 'daos_local', ...verb, ...argumentsOf({ ...flags, dir }));
  if (command[1]?.includes('/_npx/')) {
    process.stderr.write('WARNING: the unit refers to the cache of npx; to keep the programs, install them with "npm install --global"\n');
  }
  process.stdout.write(`# Save as /etc/systemd/system/${name}.service, then: systemctl enable --now ${name}
[Unit]
Description=${connect === undefined ? 'DAOS on one host' : 'DAOS client of another host'}
Wants=network-online.target
After=network-online.target
RequiresMountsFor=${quoted(dir)}
${storageDependencies(dir, flags.disk).join('\n')}

[Service]
Type=exec
User=${(await ownAccount()).user}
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
  const record = readRecord(dir);
  const disks = given ?? (record && pathsOf(record));
  if (!disks) return [`RequiresMountsFor=${quoted(`${dir}/storage`)}`];
  const units = new Set(disks.map((disk) => mountUnitOf(absentMount(disk) ?? placeOf(disk).mountPoint)));
  return [...units].flatMap((unit) => [`Wants=${unit}`, `After=${unit}`]);
}

/** As `systemd-escape --path --suffix=mount`. */
function mountUnitOf(mountPoint: string): string {
  const escaped = mountPoint.slice(1).replace(/^\.|[^\w:./]/gu, (char) => Buffer.from(char).toString('hex').replace(/../g, '\\x$&'));
  return `${escaped.replaceAll('/', '-') || '-'}.mount`;
}

function checkConnect(invitation: string, flags: StartFlags): void {
  const known = connectOptions().map((option) => option.name());
  const other = startOptions().find((option) => option.attributeName() in flags && !known.includes(option.name()));
  if (other) throw new Error(`--${other.name()} (${other.envVar}) is not an option of "connect": omit it, or omit --connect`);
  readInvitation(invitation);
}

/** In a unit, `%` starts a specifier even within quotes. */
function quoted(word: string): string {
  return /^[\w./:@+=,-]+$/.test(word) ? word : JSON.stringify(word).replaceAll('%', '%%');
}
