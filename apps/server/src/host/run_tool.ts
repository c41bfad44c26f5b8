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

/** Below the time after which the helper's caller gives up. */
const TIMEOUT_MS = 240_000;

/**
 * Runs a system program without a shell and without the caller's environment, and returns its output. After `timeoutMs` it fails, also if the
 * kernel keeps the program from ending; 0 is no limit. DER_IO, DER_NONEXIST.
 */
export async function runTool(program: keyof typeof PACKAGES, args: readonly string[], timeoutMs = TIMEOUT_MS): Promise<Buffer> {
  const signal = timeoutMs > 0 ? AbortSignal.timeout(timeoutMs) : undefined;
  try {
    const running = promisify(execFile)(program, args, { env: { PATH: SYSTEM_PATH }, encoding: 'buffer', signal });
    running.child.stdin?.end();
    return (await running).stdout;
  } catch (cause) {
    const { code, stderr } = cause as { code?: unknown; stderr?: Buffer };
    if (code === 'ENOENT') throw new DaosError('NONEXIST', `${program} is missing: install the package ${PACKAGES[program]}`, { cause });
    const why =
      code === 'ABORT_ERR' ? `no result after ${timeoutMs} ms: see the kernel's log` : String(stderr ?? '').trim() || errorMessage(cause);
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
