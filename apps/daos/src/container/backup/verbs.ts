// The verbs that read a whole snapshot or a whole archive.
import type { CliOption, CliVerb } from '@daos/control/cli';

import { CONTAINER_ARGUMENTS, PATH_OPTION, POOL_ARGUMENT } from '../../arguments.js';
import { createProperties, epoch } from '../flags.js';

/** Other properties describe the contents: `rd_fac`, for one, is part of the object IDs. */
const REPLACEABLE = ['cksum', 'cksum_size', 'srv_cksum', 'ec_cell_sz', 'rd_lvl'];

const SNAPSHOT_NAME: CliOption = { flags: '--snap <name>', description: 'name of an existing snapshot, instead of its epoch' };
const SNAPSHOT: CliOption = {
  flags: '-e, --epc <epoch>',
  description: 'epoch of an existing snapshot; default: a temporary snapshot',
  parse: epoch,
  typeName: 'main.EpochFlag',
};
const INPUT: CliOption = { flags: '-f, --file <path>', description: 'the archive, or - for standard input', required: true };
const PROPERTIES: CliOption = {
  flags: '--properties <list>',
  description: `properties that differ from the original, key:val[,key:val...]: ${REPLACEABLE.join(', ')}`,
  parse: replacedProperties,
  typeName: 'main.CreatePropertiesFlag',
};

export const BACKUP: CliVerb = {
  name: 'backup',
  description: 'write a snapshot of a container, with its properties, ACL and attributes, to an archive',
  options: [
    PATH_OPTION,
    { flags: '-f, --file <path>', description: 'the archive, or - for standard output', required: true },
    SNAPSHOT,
    SNAPSHOT_NAME,
    { flags: '--force', description: 'replace an existing file' },
  ],
  args: CONTAINER_ARGUMENTS,
  run: async (context) => (await import('./backup.js')).run(context),
};

export const CHECK: CliVerb = {
  name: 'check',
  description: 'verify the checksums of all objects, and compare their replicas and parity',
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

export const CLONE: CliVerb = {
  name: 'clone',
  description: 'copy a snapshot of a container of any type to a new container',
  options: [
    { flags: '-S, --src <path>', description: 'source: daos://pool/container, a mount or a link', required: true },
    { flags: '-D, --dst <path>', description: 'destination: daos://pool[/label]', required: true },
    SNAPSHOT,
    SNAPSHOT_NAME,
    PROPERTIES,
  ],
  run: async (context) => (await import('./clone.js')).run(context),
};

export const RESTORE: CliVerb = {
  name: 'restore',
  description: 'create a container from an archive; default label: that of the original',
  options: [INPUT, PROPERTIES, { flags: '--take-ownership', description: 'own the new container instead of the original owner' }],
  args: [POOL_ARGUMENT, { name: 'label' }],
  run: async (context) => (await import('./restore.js')).run(context),
};

export const VERIFY_BACKUP: CliVerb = {
  name: 'verify-backup',
  description: 'verify that an archive is complete and undamaged',
  options: [INPUT],
  run: async (context) => (await import('./verify.js')).run(context),
};

function replacedProperties(text: string): Record<string, string> {
  const props = createProperties(text);
  const fixed = Object.keys(props).find((name) => !REPLACEABLE.includes(name));
  if (fixed !== undefined) throw new Error(`${fixed} cannot be changed in a copy (valid: ${REPLACEABLE.join(',')})`);
  return props;
}
