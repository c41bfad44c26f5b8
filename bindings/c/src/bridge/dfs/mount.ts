import { constants } from 'node:fs';

import type { Container, Pool } from '@daos/client';
import { ClassHint, ContProp, DaosError, ObjectType, objectClassById, objectIdClassId, uuidToBytes, type Epoch } from '@daos/common';
import {
  DfsConnection,
  dfsConnect,
  dfsConnectionFromGlobal,
  dfsContCreate,
  dfsFromGlobal,
  dfsMount,
  dfsToGlobal,
  type Dfs,
  type DfsContCreateOptions,
  type DfsFormat,
  type DfsMountOptions,
} from '@daos/dfs';

import type { DFS_MOUNT } from '../../api/functions/dfs.js';
import type { HandleOut } from '../../api/parameters.js';
import type { Arguments, Handlers } from '../../api/table.js';
import { DAOS_FS } from '../../api/types/daos_fs.js';
import type { Mount, Session } from '../../wire/session.js';
import { StructView, structBytes } from '../../wire/struct.js';
import { creationOf } from '../daos/container.js';
import { closedOnFailure } from '../daos/pool.js';

const { O_RDWR, O_CREAT } = constants;
const { DFS_BALANCED } = DAOS_FS.constants;
const ATTR = DAOS_FS.structs.dfs_attr_t;
const NIL = { hi: 0n, lo: 0n };

type CreateArguments = Arguments<typeof DFS_MOUNT.dfs_cont_create.parameters>;

export const MOUNT_HANDLERS: Handlers<typeof DFS_MOUNT> = {
  async dfs_connect({ pool, sys, cont, flags, attr, dfs }, { session }) {
    const options = { mode: mountModeOf(flags & ~O_CREAT), ...(flags & O_CREAT ? { create: createOptionsOf(attr) } : {}) };
    addConnection(dfs, await dfsConnect(await session.registry.system(sys), pool, cont, options), session);
  },

  async dfs_connect_snap({ pool, sys, cont, dfs, ...snapshot }, { session }) {
    addConnection(dfs, await dfsConnect(await session.registry.system(sys), pool, cont, snapshotOf(snapshot)), session);
  },

  async dfs_disconnect({ dfs }, { session }) {
    await unmount(dfs, true, session);
    await session.close(dfs.dfs.container);
    await session.close(dfs.pool);
  },

  async dfs_destroy({ pool: name, sys, cont, force }, { session }) {
    await using pool = await (await session.registry.system(sys)).poolConnect(name);
    await pool.contDestroy(cont, { force });
  },

  dfs_cont_create: (args) => create(args, createOptionsOf(args.attr)),
  dfs_cont_create_with_label: (args) => create(args, { ...createOptionsOf(args.attr), label: args.label }),
  dfs_mount: async ({ poh, coh, flags, dfs }) => addMount(dfs, poh, await dfsMount(coh, modeOn(coh, mountModeOf(flags)))),
  dfs_mount_snap: async ({ poh, coh, dfs, ...snapshot }) => addMount(dfs, poh, await dfsMount(coh, snapshotOf(snapshot))),
  dfs_umount: ({ dfs }, { session }) => unmount(dfs, false, session),

  dfs_pool_get({ dfs, poh }, { session }) {
    dfs.lent.pool++;
    poh.set(session.idOf(dfs.pool));
  },

  dfs_cont_get({ dfs, coh }, { session }) {
    dfs.lent.container++;
    coh.set(session.idOf(dfs.dfs.container));
  },

  dfs_pool_put: ({ dfs, poh }) => takeBack(dfs, 'pool', poh === dfs.pool),
  dfs_cont_put: ({ dfs, coh }) => takeBack(dfs, 'container', coh === dfs.dfs.container),

  dfs_query({ dfs: { dfs }, attr }) {
    const { chunkSize, objectClass, directoryClass, fileClass, mode, hints } = dfs.fs.superblock;
    attr.write(
      structBytes(ATTR, {
        da_chunk_size: chunkSize,
        da_oclass_id: objectClass,
        da_dir_oclass_id: directoryClass || dfs.fs.classIdFor({ objectClass: 0 }, { isFile: false }),
        da_file_oclass_id: fileClass || dfs.fs.classIdFor({ objectClass: 0 }, { isFile: true }),
        da_mode: mode,
        da_hints: hints,
      }),
    );
  },

  dfs_local2global: ({ dfs, glob }) => glob(dfsToGlobal(dfs.dfs)),
  dfs_global2local: async ({ poh, coh, flags, glob, dfs }) =>
    addMount(dfs, poh, await dfsFromGlobal(coh, glob, flags === 0 ? {} : modeOn(coh, mountModeOf(flags)))),
  dfs_local2global_all: ({ dfs, glob }) => glob(new DfsConnection(dfs.pool, dfs.dfs).toGlobal()),

  async dfs_global2local_all({ flags, glob, dfs }, { session }) {
    addConnection(dfs, await dfsConnectionFromGlobal(await session.registry.currentSystem(), glob, importModeOf(flags)), session);
  },

  dfs_set_prefix({ dfs, prefix }) {
    const text = prefix?.toString('latin1');
    if (text?.startsWith('/') === false) throw new DaosError('INVAL', 'the prefix must be an absolute path');
    dfs.prefix = text === undefined ? undefined : Buffer.from(text.replace(/\/+$/, ''), 'latin1');
  },

  dfs_suggest_oclass({ dfs, hint, cid }) {
    const [, kind, width] = /^(file|dir|directory):(single|max)$/.exec(hint.toLowerCase()) ?? [];
    if (!kind) throw new DaosError('INVAL', `invalid hint "${hint}"`);
    const hints = width === 'single' ? ClassHint.SHARDS_TINY : ClassHint.SHARDS_MAX;
    cid.set(chosenClass(dfs.dfs.container, kind === 'file' ? ObjectType.ARRAY_BYTE : ObjectType.MULTI_HASHED, hints));
  },

  // Every completed write is durable.
  dfs_sync: () => undefined,
};

/** The class that an object of a type gets when none is named. */
function chosenClass(container: Container, type: number, hints: number): number {
  return objectIdClassId(container.generateOid(NIL, type, { hints }));
}

/** The name by which DFS takes a class. */
export function classNameOf(id: number): string {
  const found = objectClassById(id);
  if (!found) throw new DaosError('INVAL', `${id} is not the ID of an object class`);
  return found.name;
}

type FormatField = 'da_chunk_size' | 'da_oclass_id' | 'da_dir_oclass_id' | 'da_file_oclass_id' | 'da_hints';

/** From the fields that `dfs_attr_t` and `duns_attr_t` share. */
export function formatOf(attr: { number(name: FormatField): number; text(name: FormatField): string }): DfsFormat {
  const named = (option: string, field: FormatField) => (attr.number(field) === 0 ? {} : { [option]: classNameOf(attr.number(field)) });
  return {
    chunkSize: attr.number('da_chunk_size') || DAOS_FS.constants.DFS_DEFAULT_CHUNK_SIZE,
    hints: attr.text('da_hints'),
    ...named('objectClass', 'da_oclass_id'),
    ...named('directoryClass', 'da_dir_oclass_id'),
    ...named('fileClass', 'da_file_oclass_id'),
  };
}

function createOptionsOf({ struct, props }: CreateArguments['attr']): DfsContCreateOptions {
  if (struct.isNull) return {};
  const attr = new StructView(ATTR, struct.bytes);
  return { ...formatOf(attr), ...posixCreationOf(props), mode: attr.number('da_mode') & DFS_BALANCED ? 'balanced' : 'relaxed' };
}

/** DFS sets the layout itself. */
export function posixCreationOf(entries: CreateArguments['attr']['props']): ReturnType<typeof creationOf> {
  return creationOf(entries.filter(({ type }) => type !== ContProp.LAYOUT_TYPE && type !== ContProp.ROOTS));
}

async function create({ poh, uuid, coh, dfs }: CreateArguments, options: DfsContCreateOptions): Promise<void> {
  if (coh.isNull && !dfs.isNull) throw new DaosError('INVAL', 'a mount needs a container handle');
  const created = await dfsContCreate(poh, options);
  uuid.write(uuidToBytes(created));
  if (coh.isNull) return;
  const container = await poh.contOpen(created, { mode: 'rw' });
  const mounted = dfs.isNull ? undefined : await closedOnFailure(container, dfsMount(container));
  coh.set(container, poh);
  if (mounted) addMount(dfs, poh, mounted);
}

function addMount(out: HandleOut<Mount>, pool: Pool, dfs: Dfs, isConnection = false): void {
  out.set({ dfs, pool, isConnection, prefix: undefined, lent: { pool: 0, container: 0 }, close: () => dfs.umount() }, dfs.container);
}

function addConnection(out: HandleOut<Mount>, { pool, dfs }: DfsConnection, session: Session): void {
  session.add('pool', pool);
  session.add('container', dfs.container, pool);
  addMount(out, pool, dfs, true);
}

async function unmount(mount: Mount, isConnection: boolean, session: Session): Promise<void> {
  if (mount.isConnection !== isConnection)
    throw new DaosError('INVAL', 'dfs_disconnect ends what dfs_connect began, dfs_umount what dfs_mount did');
  if (mount.lent.pool + mount.lent.container > 0) throw new DaosError('BUSY', 'the mount has lent handles');
  await session.close(mount);
}

function takeBack({ lent }: Mount, kind: keyof Mount['lent'], isOwn: boolean): void {
  if (!isOwn || lent[kind] === 0) throw new DaosError('INVAL', `the mount has not lent this ${kind} handle`);
  lent[kind]--;
}

/** Every change is a transaction, so DFS_BALANCED asks for nothing more. */
function mountModeOf(flags: number): 'ro' | 'rw' {
  if (flags & ~(O_RDWR | DFS_BALANCED)) throw new DaosError('INVAL', `invalid mount flags 0x${flags.toString(16)}`);
  return flags & O_RDWR ? 'rw' : 'ro';
}

/** As in DAOS, a read-only container handle refuses the first write, not the mount. */
function modeOn({ writable }: Container, mode: 'ro' | 'rw'): { mode: 'ro' | 'rw' } {
  return { mode: writable ? mode : 'ro' };
}

function importModeOf(flags: number): { mode?: 'ro' | 'rw' } {
  return flags === 0 ? {} : { mode: mountModeOf(flags) };
}

function snapshotOf({ flags, epoch, name }: { flags: number; epoch: Epoch; name: string | undefined }): DfsMountOptions {
  const snapshot = epoch === 0n ? name : epoch;
  if (mountModeOf(flags) !== 'ro' || !snapshot) throw new DaosError('INVAL', 'a snapshot is mounted read-only, by its epoch or its name');
  return { mode: 'ro', snapshot };
}
