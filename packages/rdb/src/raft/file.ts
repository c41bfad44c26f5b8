import { existsSync } from 'node:fs';

import { f, messageCodec } from '@daos/cart';
import { DaosError, lmdbFileState } from '@daos/common';

import { checkpointDecode, checkpointEncode, checkpointFirst, checkpointOfNew, type RaftCheckpoint } from './disk/checkpoint.js';
import { logFilesOf, removeReplicaFiles } from './disk/files.js';
import { RaftDisk } from './disk/raft_disk.js';
import { logTablesRead, logTablesRemove } from './log_tables.js';
import { rowSum, stateSumGet, stateSumPut } from './state_sum.js';
import type { RaftSnapshotReader, RaftStep, RaftStorage } from './storage.js';
import { Table, TableEnv, asBuffer } from './tables.js';
import type { RaftBase, RaftId, RaftStored } from './types.js';

/** State in memory that entries change; the same entries make the same state on every replica. */
export interface RaftStateMachine<Result> {
  /** Applies one entry. An Error that it returns (not throws) is the answer to the proposer. */
  apply(data: Uint8Array, index: number): Result;
  /** The whole state as bytes. */
  save(): Uint8Array;
  /** Takes over a state that `save` gave, here or on another replica. */
  restore(state: Uint8Array): void;
}

export interface RaftFileOptions<Result> {
  readonly path: string;
  /** What is kept in the file; a file of another name is refused. */
  readonly name: string;
  readonly stateMachine: RaftStateMachine<Result>;
}

const MAGIC = 'DAOSRAFT';
/** 1: the log was kept in a table. 2: it has files of its own. */
const LAYOUT_VERSIONS: readonly number[] = [1, 2];
const LAYOUT_VERSION = 2;
const KEY_SUPERBLOCK = Buffer.from('superblock');
const KEY_STATE = Buffer.from('state');
const KEY_APPLIED = Buffer.from('applied');
const KEY_CHECKPOINT = Buffer.from('checkpoint');
const PART_BYTES = 1024 * 1024;
const superblockCodec = messageCodec({ magic: f.str, layoutVersion: f.u32, name: f.str });
const appliedCodec = messageCodec({ index: f.int });

/**
 * Storage of a replica whose state is small and lives in memory: a file with the state as it was at the last checkpoint, and
 * beside it those of the log.
 */
export class RaftFile<Result> implements RaftStorage<Result> {
  private applied = 0;
  private parts: Uint8Array[] = [];

  private constructor(
    private readonly options: RaftFileOptions<Result>,
    private readonly env: TableEnv,
    private readonly meta: Table,
    private readonly disk: RaftDisk,
  ) {}

  /**
   * Makes the file of a new replica, DER_EXIST when it is there. `members` is the group that starts together, the same on
   * each; empty for a replica that a leader will add.
   */
  static create<Result>(options: RaftFileOptions<Result>, members: readonly RaftId[]): RaftFile<Result> {
    const { path, name } = options;
    if (existsSync(path) && lmdbFileState(path) !== 'empty') throw new DaosError('EXIST', `${path} exists`);
    const env = TableEnv.open(path);
    const checkpoint = checkpointOfNew(members);
    const meta = env.runDurably(path, () => {
      const made = new Table(env, 'meta');
      made.putSync(KEY_CHECKPOINT, asBuffer(checkpointEncode(checkpoint)));
      putSuperblock(made, name);
      return made;
    });
    return new RaftFile(options, env, meta, new RaftDisk(logFilesOf(path), checkpoint));
  }

  /**
   * Opens a file and restores its state; one of an older layout is upgraded. DER_NONEXIST, DER_DF_INVAL, DER_DF_INCOMPT,
   * DER_ID_MISMATCH, DER_IO (a damaged log), DER_CSUM (a damaged state): nothing is changed.
   */
  static async open<Result>(options: RaftFileOptions<Result>): Promise<RaftFile<Result>> {
    const { path, name } = options;
    if (!existsSync(path)) throw new DaosError('NONEXIST', `${path} does not exist`);
    if (lmdbFileState(path) !== 'lmdb') throw new DaosError('DF_INVAL', `${path} is not a Raft file, or its creation was interrupted`);
    const env = TableEnv.open(path);
    try {
      const meta = new Table(env, 'meta');
      const layoutVersion = checkSuperblock(path, name, meta.get(KEY_SUPERBLOCK));
      checkState(path, meta);
      const disk = layoutVersion === LAYOUT_VERSION ? await openLog(path, meta) : await upgrade(path, name, env, meta);
      const file = new RaftFile(options, env, meta, disk);
      file.restore();
      return file;
    } catch (error) {
      await env.close();
      throw error;
    }
  }

  /** Removes the files of a replica that does not run; none is success. */
  static destroy(path: string): Promise<void> {
    return removeReplicaFiles(path);
  }

  load(): RaftStored {
    return this.disk.load(this.applied);
  }

  async step({ write, apply, appliedTo }: RaftStep): Promise<readonly Result[]> {
    if (write) await this.disk.write(write);
    if (this.disk.wantsCheckpoint) await this.store(this.disk.checkpoint(), this.options.stateMachine.save(), this.applied);
    const results = apply.map(({ data, index }) => this.options.stateMachine.apply(data, index));
    this.applied = appliedTo ?? this.applied;
    return results;
  }

  openSnapshot(): RaftSnapshotReader {
    const state = this.options.stateMachine.save();
    let at = 0;
    return {
      read: () => {
        const data = state.subarray(at, at + PART_BYTES);
        at += data.length;
        return { data, isLast: at === state.length };
      },
      close: () => undefined,
    };
  }

  async installPart(base: RaftBase, data: Uint8Array, order: { readonly isFirst: boolean; readonly isLast: boolean }): Promise<void> {
    const parts = order.isFirst ? [data] : [...this.parts, data];
    if (!order.isLast) {
      this.parts = parts;
      return;
    }
    const state = Buffer.concat(parts);
    await this.store(await this.disk.reset(base), state, base.index);
    this.parts = [];
    this.options.stateMachine.restore(state);
    this.applied = base.index;
  }

  /** Makes this replica the only member of its group: when the others are lost for good, and before it starts. */
  async dictate(self: RaftId): Promise<void> {
    await this.disk.dictate(self);
    if (this.disk.wantsCheckpoint) await this.store(this.disk.checkpoint(), this.options.stateMachine.save(), this.applied);
  }

  /** After its node has stopped. */
  async close(): Promise<void> {
    await this.disk.close();
    await this.env.close();
  }

  private restore(): void {
    const applied = this.meta.get(KEY_APPLIED);
    const state = this.meta.get(KEY_STATE);
    if (!applied || !state) return;
    this.applied = appliedCodec.decode(applied).index;
    this.options.stateMachine.restore(Buffer.from(state));
  }

  private async store(checkpoint: RaftCheckpoint, state: Uint8Array, index: number): Promise<void> {
    this.env.runDurably(this.options.path, () => {
      this.meta.putSync(KEY_CHECKPOINT, asBuffer(checkpointEncode(checkpoint)));
      this.meta.putSync(KEY_STATE, asBuffer(state));
      this.meta.putSync(KEY_APPLIED, asBuffer(appliedCodec.encode({ index })));
      stateSumPut(this.meta, positionOf(this.meta), rowSum(KEY_STATE, state));
    });
    this.env.renewReserve();
    await this.disk.checkpointed(checkpoint);
  }
}

function checkState(path: string, meta: Table): void {
  const [sum, state] = [stateSumGet(meta, positionOf(meta)), meta.get(KEY_STATE)];
  if (sum !== undefined && sum !== (state && rowSum(KEY_STATE, state)))
    throw new DaosError('CSUM', `the state in ${path} does not match its checksum`);
}

/** With the checkpoint, because another release may encode the state of the same entry differently. */
function positionOf(meta: Table): Buffer {
  return Buffer.concat([KEY_APPLIED, KEY_CHECKPOINT].flatMap((key) => meta.get(key) ?? []));
}

function openLog(path: string, meta: Table): Promise<RaftDisk> {
  const checkpoint = meta.get(KEY_CHECKPOINT);
  if (!checkpoint) throw new DaosError('DF_INVAL', `${path} is missing its checkpoint`);
  return RaftDisk.open(logFilesOf(path), checkpointDecode(checkpoint));
}

/** Moves the log of a file of layout 1 into files of its own. */
async function upgrade(path: string, name: string, env: TableEnv, meta: Table): Promise<RaftDisk> {
  const log = new Table(env, 'log');
  const { hardState, base, entries } = logTablesRead(meta, log);
  const disk = await RaftDisk.withLog(logFilesOf(path), checkpointFirst(hardState, base), entries);
  const checkpoint = disk.checkpoint();
  env.runDurably(path, () => {
    meta.putSync(KEY_CHECKPOINT, asBuffer(checkpointEncode(checkpoint)));
    logTablesRemove(meta, log);
    putSuperblock(meta, name);
  });
  await disk.checkpointed(checkpoint);
  return disk;
}

function putSuperblock(meta: Table, name: string): void {
  meta.putSync(KEY_SUPERBLOCK, asBuffer(superblockCodec.encode({ magic: MAGIC, layoutVersion: LAYOUT_VERSION, name })));
}

/** The layout version of the file. */
function checkSuperblock(path: string, name: string, bytes: Buffer | undefined): number {
  if (!bytes) throw new DaosError('DF_INVAL', `the creation of ${path} was interrupted`);
  let superblock: ReturnType<typeof superblockCodec.decode>;
  try {
    superblock = superblockCodec.decode(bytes);
  } catch (error) {
    throw new DaosError('DF_INCOMPT', `${path} has an unknown superblock`, { cause: error });
  }
  if (superblock.magic !== MAGIC) throw new DaosError('DF_INVAL', `${path} is not a Raft file`);
  if (!LAYOUT_VERSIONS.includes(superblock.layoutVersion)) {
    throw new DaosError(
      'DF_INCOMPT',
      `${path} has layout version ${superblock.layoutVersion}; this release supports ${LAYOUT_VERSIONS.join(', ')}`,
    );
  }
  if (superblock.name !== name) throw new DaosError('ID_MISMATCH', `${path} belongs to ${superblock.name}, not ${name}`);
  return superblock.layoutVersion;
}
