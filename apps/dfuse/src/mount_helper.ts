import { DAOS_VERSION } from '@daos/common';

import { runDfuse } from './run.js';

/** What `mount -t daos SOURCE FOLDER -o OPTIONS`, or a line of fstab, asks of dfuse. */

const USAGE = 'usage: mount -t daos daos://POOL/CONTAINER FOLDER [-o ro,multi_user]';
/** Sources that name nothing: pool and container stand in the options, as DAOS has it. */
const PLACEHOLDERS = new Set(['dfuse', 'daos', 'none']);

/** Runs as /sbin/mount.daos, which mount(8) calls; the result is its exit code. */
export async function mountHelper(argv: readonly string[]): Promise<number> {
  if (argv.includes('--version')) {
    process.stdout.write(`mount.daos version ${DAOS_VERSION}\n`);
    return 0;
  }
  if (argv.includes('--help')) {
    process.stdout.write(`${USAGE}\n\nShows a container as a folder: mount(8) calls this program, see dfuse(1).\n`);
    return 0;
  }
  try {
    const words = dfuseWords(argv);
    return words ? await runDfuse(words, argv) : 0;
  } catch (error) {
    process.stderr.write(`mount.daos: ${(error as Error).message}\n`);
    return 1;
  }
}

/** Words for dfuse from those that mount(8) gives its helpers; undefined: it only tries (`-f`), and nothing is to be mounted. */
export function dfuseWords(argv: readonly string[]): string[] | undefined {
  const names: string[] = [];
  const options: string[] = [];
  for (let i = 0; i < argv.length; i++) {
    const word = argv[i] as string;
    if (word === '-f') return undefined;
    if (word === '-o') options.push(argv[++i] ?? '');
    // the type, or a name space
    else if (word === '-t' || word === '-N') i++;
    else if (!word.startsWith('-')) names.push(word);
  }
  const [source, folder, ...more] = names;
  if (source === undefined || folder === undefined || more.length > 0) throw new Error(USAGE);
  const pool = PLACEHOLDERS.has(source) ? [] : ['--pool', source.includes('://') ? source : `daos://${source}`];
  return [folder, ...pool, ...(options.length > 0 ? ['-o', options.join(',')] : [])];
}
