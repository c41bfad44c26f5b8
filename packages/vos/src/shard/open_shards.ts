import { resolve } from 'node:path';

import { DaosError, lmdbDistrustPages, type Uuid } from '@daos/common';
import { dropCachedFiles } from '@daos/native';
import { assert, getLogger } from '@daos/gurt';

import type { PoolHandle } from '../pool.js';
import { pathsOf, poolOpenFiles, poolRemoveData, poolRemoveFiles, type PoolOpenOptions, type VosPoolOpenParams } from './pool_files.js';
import { EXCLUSIVE_FLAGS, VosPoolFlag } from './pool_flags.js';
import { upgradeLayout, repairIndex } from './rewrite_index.js';
import type { VosPool } from '../types.js';
import { CHECKPOINT_POLICY } from '../umem/checkpoint/checkpoint_policy.js';
import type { UpgradeListener } from './upgrade.js';

/** A shard that this thread has open, or opens, or closes. */
interface OpenShard {
  readonly uuid: Uuid;
  readonly pool: Promise<PoolHandle>;
  readonly isExclusive: boolean;
  readonly isReadOnly: boolean;
  references: number;
  /** Killed: nobody opens it any more, and the last handle takes its data along. */
  isDying: boolean;
}

/** By folder. A second set of files of one shard would write the same log. */
const shards = new Map<string, OpenShard>();

/**
 * Opens a shard: what was acknowledged is there. A shard that is open in this thread is shared, with the options of its
 * first opener. DER_NONEXIST, DER_ID_MISMATCH, DER_DF_INCOMPT (unknown version; nothing is changed), DER_DF_INVAL
 * (damaged); DER_BUSY when it is, or is asked to be, somebody's alone, when it is being killed, or when another process
 * has it open; DER_NOTSUPPORTED for SKIP_UUID_CHECK.
 */
export function vosPoolOpen(params: VosPoolOpenParams): Promise<VosPool> {
  return poolOpen(params);
}

/** As `vosPoolOpen`, with checkpoints as wanted. */
export async function poolOpen(params: VosPoolOpenParams, tuning?: PoolOpenOptions, onUpgrade?: UpgradeListener): Promise<PoolHandle> {
  const { dir, uuid, flags = 0, readOnly = false } = params;
  if (flags & VosPoolFlag.SKIP_UUID_CHECK)
    throw new DaosError('NOTSUPPORTED', `${dir} cannot be opened: skipping the UUID check is not supported`);
  const folder = resolve(dir);
  const isExclusive = (flags & EXCLUSIVE_FLAGS) !== 0;
  let shard = shards.get(folder);
  if (shard) checkShareable(shard, dir, uuid, isExclusive, readOnly, flags);
  else {
    const policy = flags & VosPoolFlag.EXTERNAL_CHKPT ? { checkpoint: { ...CHECKPOINT_POLICY, mode: 'disabled' as const } } : {};
    const pool = poolOpenFiles({ ...policy, ...params }, () => closed(folder), tuning, onUpgrade);
    shard = { uuid: uuid.toLowerCase(), pool, isExclusive, isReadOnly: readOnly, references: 0, isDying: false };
    shards.set(folder, shard);
  }
  const own = shard;
  own.references++;
  try {
    const pool = await own.pool;
    return pool.share(() => release(own, pool));
  } catch (error) {
    // what could not be opened is not there for the next one, either
    if (shards.get(folder) === own) shards.delete(folder);
    throw error;
  }
}

/**
 * Takes a pool's data: the data file is removed at once, or when the last handle is closed. DER_BUSY while there are
 * some; from then on nobody can open it.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export async function vosPoolKill(dir: string): Promise<void> {
  const shard = shards.get(resolve(dir));
  if (!shard) return poolRemoveData(dir);
  shard.isDying = true;
  getLogger('vos').warn('pool defer destroy', { pool: shard.uuid, dir, handles: shard.references });
  throw new DaosError('BUSY', `${dir} is open; its data will be removed when the last of its ${shard.references} handles is closed`);
}

/** Removes a shard and its data file. A missing one is fine. DER_BUSY while somebody has it open. */
export async function vosPoolDestroy(dir: string): Promise<void> {
  checkClosed(dir);
  await poolRemoveFiles(dir);
}

/**
 * Brings a shard to the current layout, which older releases cannot open. From layout 2, that needs disk space for a copy of the index.
 * After a crash or an error the shard has either layout, with all its data. DER_BUSY while it is open, DER_NOSPACE, DER_CANCELED.
 */
export async function vosPoolUpgradeLayout(dir: string, signal?: AbortSignal): Promise<void> {
  checkClosed(dir);
  await upgradeLayout(pathsOf(dir, undefined), signal);
}

/**
 * Restores a corrupt index from its checksums, and returns the number of corrected records. Needs disk space for a copy of the index.
 * DER_CSUM when a record has more than one flipped bit, DER_BUSY while the shard is open, DER_NOSPACE, DER_CANCELED: nothing is changed.
 * DER_CSUM too when the log is corrupt.
 */
export async function vosPoolRepair(dir: string, signal?: AbortSignal): Promise<number> {
  checkClosed(dir);
  return repairIndex(pathsOf(dir, undefined), signal);
}

/** After an I/O error in a shard that is closed now: its next open trusts neither the page cache nor the structure of the index. DER_BUSY. */
export async function vosPoolDistrust(dir: string, dataPath: string | undefined): Promise<void> {
  checkClosed(dir);
  lmdbDistrustPages();
  for (const prefix of [`${dir}/`, ...(dataPath === undefined ? [] : [dataPath])]) await dropCachedFiles(prefix);
}

/** DER_BUSY while this thread has the shard open. */
export function checkClosed(dir: string): void {
  if (shards.has(resolve(dir))) throw new DaosError('BUSY', `${dir} is open`);
}

function checkShareable(shard: OpenShard, dir: string, uuid: Uuid, isExclusive: boolean, readOnly: boolean, flags: number): void {
  if (shard.isDying) throw new DaosError('BUSY', `${dir} is being destroyed`);
  if (shard.references === 0) throw new DaosError('BUSY', `${dir} is being closed`);
  if (shard.uuid !== uuid.toLowerCase()) throw new DaosError('ID_MISMATCH', `${dir} holds a shard of pool ${shard.uuid}, not of ${uuid}`);
  const isQuery = (flags & VosPoolFlag.FOR_CHECK_QUERY) !== 0;
  if (!isQuery && (isExclusive || shard.isExclusive)) throw new DaosError('BUSY', `${dir} is open`);
  if (shard.isReadOnly && !readOnly) throw new DaosError('BUSY', `${dir} is open read-only`);
}

async function release(shard: OpenShard, pool: PoolHandle): Promise<void> {
  assert(shard.references > 0, 'a handle counts once');
  if (--shard.references === 0) await pool.close();
}

async function closed(folder: string): Promise<void> {
  const shard = shards.get(folder);
  shards.delete(folder);
  if (shard?.isDying) await poolRemoveData(folder);
}
