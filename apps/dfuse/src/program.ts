import { resolve } from 'node:path';

import { DaosError, versionLine } from '@daos/common';
import { dunsResolvePath } from '@daos/dfs';
import { Command, type OutputConfiguration } from 'commander';

import type { MountOptions } from './fs/mount.js';
import { MOUNT_OPTIONS_HELP, parseMountOptions, type ListedOptions, type SwitchName } from './mount_options.js';

/** What a command line asks for. */
export interface DfuseFlags extends Readonly<Partial<Record<SwitchName, boolean>>> {
  readonly mountpoint?: string;
  readonly pool?: string;
  readonly container?: string;
  readonly sysName?: string;
  readonly foreground?: boolean;
  readonly o?: string;
  readonly sloppy?: boolean;
  readonly path?: string;
  readonly snap?: string;
  readonly snapEpoch?: string;
  readonly dumpHandles?: string;
  readonly readHandles?: string;
  readonly threadCount?: string;
  readonly eqCount?: string;
  readonly accessLog?: string;
  readonly async?: boolean;
}

const LOG_HELP = `In the background dfuse logs to /var/log/dfuse.log as root, and otherwise to
$XDG_STATE_HOME/daos/dfuse.log (by default in ~/.local/state). D_LOG_FILE names
another file.`;

const DAOS_URI = /^daos:\/\/(?:([^/]+)(?:\/([^/]+))?\/?)?$/;

/** Names of DAOS's options, so that its scripts and fstab lines work. */
export function dfuseProgram(output: OutputConfiguration): Command {
  return new Command('dfuse')
    .description('Mounts a POSIX container. To unmount: fusermount3 -u DIRECTORY, or umount DIRECTORY')
    .version(versionLine('dfuse'), '--version', 'print the version')
    .argument('[mountpoint]', 'directory to mount on')
    .argument('[pool]', 'label or UUID, or daos://POOL[/CONTAINER]')
    .argument('[container]', 'label or UUID')
    .option('-m, --mountpoint <directory>', 'the same as the first argument')
    .option('--pool <pool>', 'the same as the second argument')
    .option('--container <container>', 'the same as the third argument')
    .option('--path <path>', 'a directory linked to the container, instead of pool and container')
    .option('-G, --sys-name <name>', 'name of the DAOS system')
    .option('-f, --foreground', 'stay in the foreground; Ctrl-C unmounts')
    .option('-M, --multi-user', 'allow access by other users, who own the files that they create')
    .option('-r, --read-only', 'mount read-only')
    .option('-N, --snap-epoch <epoch>', 'mount a snapshot read-only; daos container list-snap lists the epochs')
    .option('-s, --snap <name>', 'mount the snapshot of this name read-only')
    .option('--dump-handles <file>', 'not supported')
    .option('--read-handles <file>', 'not supported')
    .option('--async', 'make changes durable at fsync and unmount instead of at close, as a local disk does')
    .option('--enable-caching', 'let the kernel cache directory entries, attributes and data (default)')
    .option('--disable-caching', 'disable all caching and write buffering')
    .option('--enable-wb-cache', "use the kernel's write-back cache; only if no other client modifies the files")
    .option('--disable-wb-cache', 'make every change durable before it returns')
    .option('--enable-local-flock', 'keep file locks local to this mount; they then need no RPC')
    .option('--disable-links', 'show links to other containers as empty directories')
    .option('--access-log <file>', 'append a line for each call, with its result and latency')
    .option('-t, --thread-count <n>', 'no effect; accepted for compatibility with DAOS')
    .option('-e, --eq-count <n>', 'no effect; accepted for compatibility with DAOS')
    .option('-o <options>', 'comma-separated mount options, see below', (list, earlier: string | undefined) => `${earlier ?? ''},${list}`)
    .option('--sloppy', 'print a notice for an unknown mount option instead of failing, like mount -s')
    .addHelpText('after', `\n${MOUNT_OPTIONS_HELP}\n\n${LOG_HELP}`)
    .allowExcessArguments(false)
    .configureOutput(output)
    .exitOverride();
}

export interface MountRequest extends MountOptions {
  /** For the user: settings that have no effect. */
  readonly notices: readonly string[];
}

/** Puts together what arguments, options and `-o` say. Throws when they do not fit, with what to do. */
export function mountRequest(args: readonly (string | undefined)[], flags: DfuseFlags): MountRequest {
  if (flags.dumpHandles !== undefined || flags.readHandles !== undefined) {
    throw new DaosError('NOSYS', '--dump-handles and --read-handles are not supported');
  }
  const listed = parseMountOptions(flags.o ?? '', flags.sloppy);
  const directory = one('mountpoint', args[0], flags.mountpoint);
  if (directory === undefined) throw new Error('no mount point given: dfuse DIRECTORY POOL CONTAINER');
  const { pool, container, snapshot: linkedSnapshot } = sourceOf(args, flags, listed);
  // an empty epoch or name must not mount the live container
  const epoch = epochOf(one('snapshot epoch', flags.snapEpoch, ...(listed.values.snap_epoch ?? [])) ?? flags.snapEpoch);
  const name = one('snapshot name', flags.snap, ...(listed.values.snap ?? [])) ?? flags.snap;
  if (epoch !== undefined && name !== undefined) throw new Error('--snap cannot be combined with --snap-epoch');
  const snapshot = epoch ?? name ?? linkedSnapshot;
  if (snapshot !== undefined && container === undefined)
    throw new Error('a snapshot needs a container: dfuse DIRECTORY POOL CONTAINER -N EPOCH');

  const has = (name: SwitchName): boolean => flags[name] === true || listed.switches[name] === true;
  const writesThrough = has('sync') || has('disableWbCache') || has('disableCaching');
  const notices = [...listed.notices];
  if (flags.threadCount !== undefined) notices.push('--thread-count has no effect: one thread serves all requests');
  if (flags.eqCount !== undefined) notices.push('--eq-count has no effect: there are no event queues');
  if (has('enableCaching') && has('disableCaching')) notices.push('--enable-caching has no effect with --disable-caching');
  if (has('enableWbCache') && writesThrough)
    notices.push('--enable-wb-cache has no effect with sync, --disable-wb-cache or --disable-caching');
  const isAsync = flags.async === true || has('asyncMode');
  if (isAsync && (writesThrough || has('dirSync')))
    throw new Error('--async cannot be combined with sync, dirsync, --disable-wb-cache or --disable-caching');
  const accessLog = one('access log', flags.accessLog, ...(listed.values.access_log ?? []));
  if (flags.readOnly && listed.switches.readOnly === false) notices.push('mount option rw has no effect with --read-only');
  return {
    directory,
    pool,
    container,
    snapshot,
    system: one('system name', flags.sysName, ...(listed.values.sys_name ?? [])),
    readOnly: has('readOnly'),
    isMultiUser: has('multiUser'),
    flags: { noExec: has('noExec'), sync: has('sync'), dirSync: has('dirSync') },
    caches: !has('disableCaching'),
    sharesLocks: !has('enableLocalFlock'),
    followsLinks: !has('disableLinks'),
    writesBack: has('enableWbCache') && !writesThrough,
    durability: writesThrough ? 'write' : isAsync ? 'async' : 'close',
    accessLog: accessLog === undefined ? undefined : resolve(accessLog),
    notices,
  };
}

function sourceOf(
  args: readonly (string | undefined)[],
  flags: DfuseFlags,
  { values }: ListedOptions,
): Pick<MountOptions, 'pool' | 'container' | 'snapshot'> {
  let pool = one('pool', args[1], flags.pool, ...(values.pool ?? []));
  let container = one('container', args[2], flags.container, ...(values.container ?? []));
  const path = one('path', flags.path, ...(values.path ?? [])) ?? flags.path;
  if (path !== undefined) {
    if (pool !== undefined || container !== undefined) throw new Error('--path cannot be combined with a pool or container');
    const linked = dunsResolvePath(path);
    if (linked.path !== '/') throw new Error(`${path} is inside container ${linked.container}: only whole containers can be mounted`);
    return linked;
  }
  if (pool?.includes('://')) {
    const uri = DAOS_URI.exec(pool);
    if (!uri) throw new Error(`${pool} cannot be mounted: expected daos://POOL or daos://POOL/CONTAINER`);
    if (container !== undefined && uri[2] !== undefined) throw new Error(`the container is named twice: in ${pool} and as ${container}`);
    [pool, container] = [uri[1], uri[2] ?? container];
  }
  if (pool === undefined && container !== undefined) throw new Error(`container ${container} is named without its pool`);
  return { pool, container };
}

function epochOf(text: string | undefined): bigint | undefined {
  if (text === undefined) return undefined;
  if (!/^(0x[0-9a-f]{1,16}|[0-9]{1,20})$/i.test(text)) throw new Error(`${JSON.stringify(text)} is not an epoch`);
  return BigInt(text);
}

/** A value that may be given in several places, but only as the same. An empty one, as from an unset shell variable, counts as absent. */
function one(what: string, ...given: readonly (string | undefined)[]): string | undefined {
  const values = new Set(given.filter((value) => value !== undefined && value !== ''));
  if (values.size > 1) throw new Error(`the ${what} is given as ${[...values].join(' and as ')}`);
  return [...values][0];
}
