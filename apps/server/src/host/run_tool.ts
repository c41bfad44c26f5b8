import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { DaosError } from '@daos/common';
import { errorMessage } from '@daos/gurt';

export const SYSTEM_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** The Debian package of each program that this server may run for its devices. */
const PACKAGES = {
  id: 'coreutils',
  'mkfs.ext4': 'e2fsprogs',
  modprobe: 'kmod',
  mount: 'mount',
  ndctl: 'ndctl',
  nvme: 'nvme-cli',
} as const;

/** Runs a system program without a shell and without the caller's environment, and returns its output. DER_IO, DER_NONEXIST. */
export async function runTool(program: keyof typeof PACKAGES, args: readonly string[], timeoutMs = 0): Promise<Buffer> {
  try {
    const running = promisify(execFile)(program, args, { env: { PATH: SYSTEM_PATH }, encoding: 'buffer', timeout: timeoutMs });
    running.child.stdin?.end();
    return (await running).stdout;
  } catch (cause) {
    const { code, stderr, killed } = cause as { code?: unknown; stderr?: Buffer; killed?: boolean };
    if (code === 'ENOENT') throw new DaosError('NONEXIST', `${program} is missing: install the package ${PACKAGES[program]}`, { cause });
    const why = killed ? `no result after ${timeoutMs} ms` : String(stderr ?? '').trim() || errorMessage(cause);
    throw new DaosError('IO', `${[program, ...args].join(' ')} failed: ${why.replaceAll(/\s*\n\s*/g, ' ')}`, { cause });
  }
}

/** DER_NONEXIST for an unknown user. */
export async function userId(name: string): Promise<number> {
  const output = await runTool('id', ['-u', '--', name]).catch((cause: unknown) => {
    throw new DaosError('NONEXIST', `there is no user ${JSON.stringify(name)}: create it, or name the user of daos_server`, { cause });
  });
  return Number(String(output));
}
