import { execFile } from 'node:child_process';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { DaosError } from '@daos/common';

const run = promisify(execFile);
/** Logs may be large, and the line slow. */
const TRANSFER_TIMEOUT_MS = 30 * 60_000;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;
const QUOTED = /"([^"]*)"|'([^']*)'/g;
const HOST_RE = /^[a-z0-9][a-z0-9.:-]*$/i;

export interface LogTransfer {
  /** What was collected, here as on the host that gets it. */
  readonly folder: string;
  /** The user who asks for it; that user's host gets it where this server has no program of its own for that. */
  readonly adminHost: string;
  /** `support_config: file_transfer_exec` of the configuration; empty: none. */
  readonly program: string;
  /** For the program, behind the folder. */
  readonly args: string;
}

/** Sends collected logs away: by the configured program, else by rsync to the host of the administrator, unless that is this one. */
export async function transferLogs({ folder, adminHost, program, args }: LogTransfer): Promise<void> {
  if (program !== '') return runTransfer(program, [folder, ...splitArguments(args)]);
  if (args !== '') {
    throw new DaosError(
      'INVAL',
      `no transfer program is configured for the arguments "${args}": set support_config: file_transfer_exec in daos_server.yml`,
    );
  }
  const own = shortName(hostname());
  if (adminHost === '' || shortName(adminHost) === own) return;
  if (!HOST_RE.test(adminHost)) throw new DaosError('INVAL', `"${adminHost}" is not a valid host name`);
  await runTransfer('rsync', ['-a', '--blocking-io', '--', join(folder, own), `${adminHost}:${folder}`]);
}

/** Words as a shell separates them, with quotes; nothing else means anything. Throws DER_INVAL for a quote without end. */
export function splitArguments(text: string): string[] {
  if (/["']/.test(text.replaceAll(QUOTED, ''))) throw new DaosError('INVAL', `unterminated quote in "${text}"`);
  const words = text.match(/(?:[^\s"']|"[^"]*"|'[^']*')+/g) ?? [];
  return words.map((word) => word.replaceAll(QUOTED, (_, double?: string, single?: string) => double ?? single ?? ''));
}

async function runTransfer(program: string, args: readonly string[]): Promise<void> {
  try {
    await run(program, args, { timeout: TRANSFER_TIMEOUT_MS, maxBuffer: OUTPUT_BYTES_MAX });
  } catch (error) {
    const { stderr = '', message } = error as Error & { stderr?: string };
    throw new DaosError('MISC', `${program} failed to transfer the logs: ${stderr.trim() || message}`, { cause: error });
  }
}

function shortName(host: string): string {
  return host.split('.')[0] ?? '';
}
