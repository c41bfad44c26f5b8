import { parseArgs } from 'node:util';

import { versionLine } from '@daos/common';

import { MOUNT_OPTIONS_HELP } from './mount_options.js';
import { runDfuse } from './run.js';

/** What `mount -t daos SOURCE DIRECTORY -o OPTIONS`, or a line of fstab, asks of dfuse. */

const USAGE = 'usage: mount -t daos daos://[POOL[/CONTAINER]] DIRECTORY [-o OPTIONS]';
/** Sources that name nothing: pool and container stand in the options, as DAOS has it. */
const PLACEHOLDERS = new Set(['dfuse', 'daos', 'none']);
/** At boot, systemd runs this as soon as it has started the agent's process. Well below the 90 s that systemd gives a mount. */
const AGENT_WAIT_MS = 30_000;

/** See "External helpers" in mount(8). `-n` and `-t` need no action: nothing writes /etc/mtab, and there is one type. */
const FLAGS = {
  options: { type: 'string', short: 'o', multiple: true },
  types: { type: 'string', short: 't' },
  namespace: { type: 'string', short: 'N' },
  sloppy: { type: 'boolean', short: 's' },
  fake: { type: 'boolean', short: 'f' },
  'no-mtab': { type: 'boolean', short: 'n' },
  verbose: { type: 'boolean', short: 'v' },
  'read-only': { type: 'boolean', short: 'r' },
  rw: { type: 'boolean', short: 'w' },
} as const;

/** Runs as /sbin/mount.daos, which mount(8) calls; the result is its exit code. */
export async function mountHelper(argv: readonly string[]): Promise<number> {
  if (argv.includes('--version')) {
    process.stdout.write(`${versionLine('mount.daos')}\n`);
    return 0;
  }
  if (argv.includes('--help')) {
    process.stdout.write(
      `${USAGE}\n\nMounts a POSIX container. mount(8) calls this program; see dfuse(1).\n` +
        `It waits up to ${AGENT_WAIT_MS / 1000} s for daos_agent to start.\n\n${MOUNT_OPTIONS_HELP}\n`,
    );
    return 0;
  }
  try {
    const words = dfuseWords(argv, (line) => process.stdout.write(`mount.daos: ${line}\n`));
    return words ? await runDfuse(words, argv, AGENT_WAIT_MS) : 0;
  } catch (error) {
    process.stderr.write(`mount.daos: ${(error as Error).message}\n`);
    return 1;
  }
}

/**
 * Arguments for dfuse from those that mount(8) passes to its helpers; undefined for a dry run (`-f`). With `-v`, `trace` gets the resulting
 * command line.
 */
export function dfuseWords(argv: readonly string[], trace?: (line: string) => void): string[] | undefined {
  const { values, positionals } = parseArgs({ args: [...argv], options: FLAGS, allowPositionals: true });
  const [source, directory, ...more] = positionals;
  if (source === undefined || directory === undefined || more.length > 0) throw new Error(USAGE);
  if (values.namespace !== undefined) throw new Error('-N is not supported: run mount in that namespace, with nsenter --mount');
  const options = [...(values.options ?? []), ...(values.rw ? ['rw'] : []), ...(values['read-only'] ? ['ro'] : [])];
  const words = [
    directory,
    ...(PLACEHOLDERS.has(source) ? [] : ['--pool', source.includes('://') ? source : `daos://${source}`]),
    ...(options.length > 0 ? ['-o', options.join(',')] : []),
    ...(values.sloppy ? ['--sloppy'] : []),
  ];
  if (values.verbose) trace?.(`dfuse ${words.join(' ')}`);
  return values.fake ? undefined : words;
}
