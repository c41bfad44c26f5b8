// The verbs that read a whole snapshot or a whole archive.
import type { CliOption, CliVerb } from '@daos/control/cli';

import { CONTAINER_ARGUMENTS, PATH_OPTION, POOL_ARGUMENT } from '../../arguments.js';
import { createProperties, epoch } from '../flags.js';

/** Other properties describe the contents: `rd_fac`, for one, is part of the object IDs, which only a clone can replace. */
const REPLACEABLE = ['cksum', 'cksum_size', 'srv_cksum', 'ec_cell_sz', 'rd_lvl'];

const SNAPSHOT_NAME: CliOption = { flags: '--snap <name>', description: 'name of an existing snapshot, instead of its epoch' };
const SNAPSHOT: CliOption = {
  flags: '-e, --epc <epoch>',
  description: 'epoch of an existing snapshot; default: a temporary snapshot',
  parse: epoch,
  typeName: 'main.EpochFlag',
};
const INPUT: CliOption = { flags: '-f, --file <path>', description: 'the archive, or - for standard input', required: true };
const CHAIN: CliOption = {
  flags: '-f, --file <path>',
  description: 'a full archive; repeat the option for each of its increments, in their order',
  required: true,
  repeatable: true,
};
const ARCHIVED_PATHS = [{ name: 'path in the container', repeatable: true }];

export const BACKUP: CliVerb = {
  name: 'backup',
  description: 'write a snapshot of a container, with its properties, ACL and attributes, to an archive',
  options: [
    PATH_OPTION,
    { flags: '-f, --file <path>', description: 'the archive, or - for standard output', required: true },
    SNAPSHOT,
    SNAPSHOT_NAME,
    { flags: '--since <snapshot>', description: 'write only the changes since this snapshot, by name, epoch, ID or hold' },
    {
      flags: '--since-common <path>',
      description: 'as --since, with the newest snapshot in the copy\'s "list-snap --ids"; - is standard input',
    },
    { flags: '--hold <name>', description: 'keep the snapshot for the next increment under this hold, and release older ones' },
    { flags: '--force', description: 'replace an existing file' },
  ],
  args: CONTAINER_ARGUMENTS,
  run: async (context) => (await import('./backup.js')).run(context),
};

export const CHECK: CliVerb = {
  name: 'check',
  description: 'verify the checksums, replicas and parity of all objects, also in snapshots',
  options: [
    PATH_OPTION,
    SNAPSHOT,
    SNAPSHOT_NAME,
    { flags: '--repair', description: 'repair inconsistent objects, keeping the newest version of each value' },
    { flags: '--force', description: 'with --repair, also keep values that the shards without them may have deleted' },
  ],
  args: CONTAINER_ARGUMENTS,
  run: async (context) => (await import('../check.js')).run(context),
};

export const LIST_DAMAGE: CliVerb = {
  name: 'list-damage',
  description: 'list the files and objects that are known to be damaged or lost',
  options: [PATH_OPTION],
  args: CONTAINER_ARGUMENTS,
  run: async (context) => (await import('../list_damage.js')).run(context),
};

export const CLONE: CliVerb = {
  name: 'clone',
  description: 'copy a snapshot of a container of any type to a new container',
  options: [
    { flags: '-S, --src <path>', description: 'source: daos://pool/container, a mount or a link', required: true },
    { flags: '-D, --dst <path>', description: 'destination: daos://pool[/label]', required: true },
    SNAPSHOT,
    SNAPSHOT_NAME,
    { flags: '--with-snapshots', description: 'also copy all earlier snapshots' },
    { flags: '--src-agent <dir>', description: "the source is in another system, whose agent's socket is in this directory" },
    { flags: '--keep-owner', description: 'give the copy to the owner of the source, instead of the caller' },
    propertiesOption([...REPLACEABLE, 'rd_fac']),
    { flags: '--ignore-unsupported', description: 'do not fail when a higher rd_fac leaves objects behind' },
  ],
  run: async (context) => (await import('./clone.js')).run(context),
};

export const RESTORE: CliVerb = {
  name: 'restore',
  description: 'create a container from an archive, or apply an increment to it; default label: that of the original',
  options: [
    INPUT,
    propertiesOption(REPLACEABLE),
    { flags: '--force', description: 'before an increment, move the changes since its base to a snapshot' },
    { flags: '--skip-empty', description: 'leave out akeys without a value, whose kind archives before 0.7.0 do not record' },
    { flags: '--take-ownership', description: 'own the new container instead of the original owner' },
  ],
  args: [POOL_ARGUMENT, { name: 'label' }],
  run: async (context) => (await import('./restore.js')).run(context),
};

export const VERIFY_BACKUP: CliVerb = {
  name: 'verify-backup',
  description: 'verify that an archive is complete and undamaged',
  options: [INPUT],
  run: async (context) => (await import('./verify.js')).run(context),
};

export const LIST_BACKUP: CliVerb = {
  name: 'list-backup',
  description: 'list the files in an archive; needs no running system',
  options: [CHAIN, { flags: '-l, --long', description: 'show mode, owner, size and modification time' }],
  args: ARCHIVED_PATHS,
  run: async (context) => (await import('./files.js')).list(context),
};

export const EXTRACT_BACKUP: CliVerb = {
  name: 'extract-backup',
  description: 'copy files from an archive to this host; needs no running system',
  options: [
    CHAIN,
    { flags: '-D, --dst <path>', description: 'the directory that receives them; it is created if necessary', required: true },
    { flags: '--ignore-unsupported', description: 'do not fail when the directory cannot store an entry or attribute' },
  ],
  args: ARCHIVED_PATHS,
  run: async (context) => (await import('./files.js')).extract(context),
};

function propertiesOption(valid: readonly string[]): CliOption {
  const parse = (text: string): Record<string, string> => {
    const props = createProperties(text);
    const fixed = Object.keys(props).find((name) => !valid.includes(name));
    if (fixed !== undefined) throw new Error(`${fixed} cannot be changed in a copy (valid: ${valid.join(',')})`);
    return props;
  };
  const description = `properties that differ from the original, key:val[,key:val...]: ${valid.join(', ')}`;
  return { flags: '--properties <list>', description, parse, typeName: 'main.CreatePropertiesFlag' };
}
