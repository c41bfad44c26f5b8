import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { DaosError } from '@daos/common';
import { errorMessage } from '@daos/gurt';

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
    const text = await promisify(execFile)('sh', ['-c', command], { timeout: COMMAND_TIMEOUT_MS, maxBuffer: OUTPUT_BYTES_MAX }).then(
      ({ stdout, stderr }) => stdout + stderr,
      (error: unknown) => `${command}: ${errorMessage(error)}\n`,
    );
    await writeOutput(folder, command.replace(/ '.*/s, ''), text);
  }
}

/** Writes the output of a command to a file that is named after the command, as DAOS names it: `df_h`. */
export function writeOutput(folder: string, command: string, text: string): Promise<void> {
  return writeFile(join(folder, command.replaceAll(' -', '_').replaceAll(' ', '_')), text, { mode: 0o600 });
}
