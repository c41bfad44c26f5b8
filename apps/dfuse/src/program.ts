import { DAOS_VERSION, DaosError } from '@daos/common';
import { dunsResolvePath } from '@daos/dfs';
import { Command, type OutputConfiguration } from 'commander';

/** What a command line asks for. */
export interface DfuseFlags {
  readonly mountpoint?: string;
  readonly pool?: string;
  readonly container?: string;
  readonly sysName?: string;
  readonly foreground?: boolean;
  readonly disableCaching?: boolean;
  readonly enableWbCache?: boolean;
  readonly disableWbCache?: boolean;
  readonly enableLocalFlock?: boolean;
  readonly multiUser?: boolean;
  readonly readOnly?: boolean;
  readonly o?: string;
  readonly path?: string;
  readonly snap?: string;
  readonly snapEpoch?: string;
  readonly dumpHandles?: string;
  readonly readHandles?: string;
}

const DAOS_URI = /^daos:\/\/([^/]+)\/([^/]+)\/?$/;

/** Names of DAOS's options, so that its scripts and fstab lines work. */
export function dfuseProgram(output: OutputConfiguration): Command {
  return new Command('dfuse')
    .description('Shows a POSIX container as a folder. Unmount it with: fusermount3 -u FOLDER, or umount FOLDER')
    .version(`dfuse version ${DAOS_VERSION}`, '--version', 'show the version')
    .argument('[mountpoint]', 'folder to mount at')
    .argument('[pool]', 'label or UUID, or daos://pool/container')
    .argument('[container]', 'label or UUID')
    .option('-m, --mountpoint <folder>', 'the same as the first argument')
    .option('--pool <pool>', 'the same as the second argument')
    .option('--container <container>', 'the same as the third argument')
    .option('--path <path>', 'a folder that leads to the container, in place of pool and container')
    .option('-G, --sys-name <name>', 'name of the DAOS system')
    .option('-f, --foreground', 'stay in the foreground; Ctrl-C unmounts')
    .option('-M, --multi-user', 'other users may use the mount, and own what they make')
    .option('-r, --read-only', 'change nothing')
    .option('-N, --snap-epoch <epoch>', 'show a snapshot, by its epoch: daos container list-snap')
    .option('-s, --snap <name>', 'show a snapshot by name; they have none yet')
    .option('--dump-handles <file>', 'not in this release')
    .option('--read-handles <file>', 'not in this release')
    .option('--enable-caching', 'let the kernel remember names, attributes and content for a while (default)')
    .option('--disable-caching', 'ask the system each time')
    .option('--enable-wb-cache', 'let the kernel collect small writes; only when nobody else changes the files')
    .option('--disable-wb-cache', 'store each write before it returns, also large ones and streams')
    .option('--enable-local-flock', 'locks hold among the programs of this mount only, and cost no trip')
    .option('-t, --thread-count <n>', 'taken for scripts of DAOS; one thread serves all requests')
    .option('-e, --eq-count <n>', 'taken for scripts of DAOS')
    .option('-o <options>', 'as mount and fstab give them: pool=, container=, ro, multi_user')
    .allowExcessArguments(false)
    .configureOutput(output)
    .exitOverride();
}

export interface MountRequest {
  readonly directory: string;
  /** Undefined: the root shows the pools of the system. */
  readonly pool: string | undefined;
  /** Undefined: the root shows the containers of the pool. */
  readonly container: string | undefined;
  readonly readOnly: boolean;
  readonly isMultiUser: boolean;
  readonly snapshot: bigint | undefined;
}

/** Puts together what arguments, options and `-o` say. Throws when they do not fit, with what to do. */
export function mountRequest(args: readonly (string | undefined)[], flags: DfuseFlags): MountRequest {
  if (flags.dumpHandles !== undefined || flags.readHandles !== undefined) {
    throw new DaosError('NOSYS', 'handles of pools cannot be handed to other programs in this release');
  }
  const listed = new Map(
    (flags.o ?? '')
      .split(',')
      .filter((part) => part !== '')
      .map((part) => {
        const [name = '', ...value] = part.split('=');
        return [name.trim(), value.join('=')];
      }),
  );
  const directory = one('mountpoint', args[0], flags.mountpoint);
  if (directory === undefined) throw new Error('no folder to mount at: dfuse FOLDER POOL CONTAINER');
  let pool = one('pool', args[1], flags.pool, listed.get('pool'));
  let container = one('container', args[2], flags.container, listed.get('container'));
  if (flags.path !== undefined) {
    if (pool !== undefined || container !== undefined) throw new Error('--path stands in place of pool and container');
    const linked = dunsResolvePath(flags.path);
    if (linked.path !== '/')
      throw new Error(`${flags.path} is a folder in container ${linked.container}: only whole containers can be mounted`);
    ({ pool, container } = linked);
  }
  const uri = DAOS_URI.exec(pool ?? '');
  if (uri) {
    if (container !== undefined) throw new Error(`the container is named twice: in ${pool} and as ${container}`);
    [, pool, container] = uri;
  }
  if (pool === undefined && container !== undefined) throw new Error(`container ${container} is named without its pool`);
  const snapshot = snapshotOf(flags);
  if (snapshot !== undefined && container === undefined)
    throw new Error('a snapshot is one of a container: dfuse FOLDER POOL CONTAINER -N EPOCH');
  return {
    directory,
    pool,
    container,
    readOnly: flags.readOnly === true || listed.has('ro'),
    isMultiUser: flags.multiUser === true || listed.has('multi_user'),
    snapshot,
  };
}

function snapshotOf({ snap, snapEpoch }: DfuseFlags): bigint | undefined {
  if (snap !== undefined) throw new Error(`snapshot ${JSON.stringify(snap)} not found: they have no names yet, use --snap-epoch`);
  if (snapEpoch === undefined) return undefined;
  if (!/^(0x[0-9a-f]{1,16}|[0-9]{1,20})$/i.test(snapEpoch)) throw new Error(`${JSON.stringify(snapEpoch)} is no epoch`);
  return BigInt(snapEpoch);
}

/** A value that may be given in several places, but only as the same. */
function one(what: string, ...given: readonly (string | undefined)[]): string | undefined {
  const values = new Set(given.filter((value) => value !== undefined && value !== ''));
  if (values.size > 1) throw new Error(`the ${what} is given as ${[...values].join(' and as ')}`);
  return [...values][0];
}
