import { existsSync } from 'node:fs';

import { DaosError, lmdbFileState, type Uuid } from '@daos/common';
import { assert, getLogger } from '@daos/gurt';

import { entryDecode } from './entry.js';
import type { KvsTable } from './kvs_table.js';
import { KvsTree, KvsTreeView, type KvsTreeHead } from './kvs_tree.js';
import {
  checkpointGet,
  checkpointPut,
  isPresentLayout,
  layoutCreate,
  layoutUpgrade,
  olderLog,
  rowsSumGet,
  stateGet,
  statePut,
  superblockOf,
  type RdbSuperblock,
} from './layout.js';
import { checkpointOfNew } from './raft/disk/checkpoint.js';
import { logFilesOf, removeReplicaFiles } from './raft/disk/files.js';
import { RaftDisk } from './raft/disk/raft_disk.js';
import { membersDecode } from './raft/members.js';
import { rowSum } from './raft/state_sum.js';
import type { RaftSnapshotReader, RaftStep, RaftStorage } from './raft/storage.js';
import { Table, TableEnv, asBuffer } from './raft/tables.js';
import type { RaftBase, RaftEntry, RaftId, RaftStored } from './raft/types.js';
import { replicaIdToText, type RdbReplicaId } from './replica_id.js';
import { StagedTable } from './staged_table.js';
import { SnapshotRows, snapshotRead } from './snapshot.js';

/** What an entry gave: its error, or the generation that it made (if it made one). */
export type RdbResult = DaosError | number;

/** What a replica needs of its storage. */
export interface RdbStorage extends RaftStorage<RdbResult> {
  readonly superblock: RdbSuperblock;
  readonly treeHead: KvsTreeHead;
  /** State after the last entry that was applied. */
  view(): KvsTreeView;
  close(): Promise<void>;
}

/** Free pages and the copies that a transaction makes need room too, and so does a snapshot beside the rows. */
const MAP_FACTOR = 4;
const ROW_TABLES = ['rows', 'rows2'] as const;
const log = getLogger('rdb');

/**
 * What one replica keeps: the files of its log, and one with superblock and the rows of the tree. Rows that entries change wait in
 * memory for the next checkpoint; until then the log has them. There are two tables of rows: one is the present state, a
 * snapshot of the leader is gathered in the other one.
 */
export class RdbStore implements RdbStorage {
  /** Its rows did not match their checksum when it was opened. */
  isCorrupt = false;
  /** It opens only to be salvaged. */
  isRefused = false;
  private readonly rows: readonly [Table, Table];
  private live: number;
  private applied: number;
  private head: KvsTreeHead;
  private changed: StagedTable;
  /** Of the stored rows, as they were written. */
  private sum: number;
  private incoming: SnapshotRows | undefined;

  private constructor(
    private readonly env: TableEnv,
    private readonly meta: Table,
    private readonly disk: RaftDisk,
    readonly superblock: RdbSuperblock,
  ) {
    this.rows = [new Table(env, ROW_TABLES[0]), new Table(env, ROW_TABLES[1])];
    ({ live: this.live, applied: this.applied, head: this.head } = stateGet(meta));
    this.changed = new StagedTable(tableOf(this.rows[this.live === 0 ? 0 : 1]));
    this.sum = rowsSumGet(meta) ?? sumOf(this.liveRows);
  }

  /** Makes the file. DER_EXIST when it is there. The first transaction holds all that makes it valid. */
  static create(path: string, uuid: Uuid, self: RdbReplicaId, bootstrap: readonly RdbReplicaId[], capacityBytes: number): RdbStore {
    if (existsSync(path)) throw new DaosError('EXIST', `RDB replica ${path} already exists`);
    const env = TableEnv.open(path, capacityBytes * MAP_FACTOR);
    const checkpoint = checkpointOfNew(bootstrap.map(replicaIdToText));
    const { meta, superblock } = env.runDurably(`RDB replica ${path}`, () => {
      // a table that is opened outside would be made by a transaction of its own
      for (const name of ROW_TABLES) new Table(env, name);
      const meta = new Table(env, 'meta');
      return { meta, superblock: layoutCreate(meta, { uuid, self, bootstrap, capacityBytes }, checkpoint) };
    });
    return new RdbStore(env, meta, new RaftDisk(logFilesOf(path), checkpoint), superblock);
  }

  /**
   * Opens an existing file; one of an older layout is upgraded. DER_NONEXIST without one; DER_DF_INVAL when its creation was
   * cut short or it is no RDB; DER_DF_INCOMPT for an unknown layout version; DER_ID_MISMATCH for another database; DER_IO when
   * its log is damaged; DER_CSUM when its rows are, unless it is the only replica or a tool `isSalvaging`. Then nothing is changed.
   */
  static async open(path: string, uuid: Uuid, { isSalvaging = false }: { readonly isSalvaging?: boolean } = {}): Promise<RdbStore> {
    if (!existsSync(path)) throw new DaosError('NONEXIST', `RDB replica ${path} does not exist`);
    checkFile(path);
    const env = TableEnv.open(path);
    let disk: RaftDisk | undefined;
    try {
      const meta = new Table(env, 'meta');
      const superblock = superblockOf(path, uuid, meta);
      if (!isPresentLayout(superblock)) return await RdbStore.upgrade(path, env, meta, superblock);
      disk = await RaftDisk.open(logFilesOf(path), checkpointGet(meta));
      const store = new RdbStore(env, meta, disk, superblock);
      store.checkRows(path, isSalvaging);
      return store;
    } catch (error) {
      await disk?.close();
      await env.close();
      throw error;
    }
  }

  private static async upgrade(path: string, env: TableEnv, meta: Table, superblock: RdbSuperblock): Promise<RdbStore> {
    const table = new Table(env, 'log');
    const { start, entries } = olderLog(meta, table, superblock);
    const disk = await RaftDisk.withLog(logFilesOf(path), start, entries);
    const checkpoint = disk.checkpoint();
    const upgraded = env.runDurably(`RDB replica ${path}`, () => layoutUpgrade(meta, table, superblock, checkpoint));
    await disk.checkpointed(checkpoint);
    return new RdbStore(env, meta, disk, upgraded);
  }

  /** Removes the files of a closed replica; none is success. */
  static destroy(path: string): Promise<void> {
    return removeReplicaFiles(path);
  }

  view(): KvsTreeView {
    return new KvsTreeView(this.changed, this.head);
  }

  get treeHead(): KvsTreeHead {
    return this.head;
  }

  load(): RaftStored {
    const stored = this.disk.load(this.applied);
    if (stored.applied >= stored.base.index) return stored;
    const what = `its state ends at entry ${stored.applied}, but its log begins after entry ${stored.base.index}`;
    throw new DaosError('IO', `the RDB replica of ${this.superblock.uuid} is corrupt: ${what}. Remove this replica and add it again.`);
  }

  async step({ write, apply, appliedTo }: RaftStep): Promise<readonly RdbResult[]> {
    if (write) await this.disk.write(write);
    if (this.disk.wantsCheckpoint) await this.checkpoint();
    return this.apply(apply, appliedTo);
  }

  openSnapshot(): RaftSnapshotReader {
    this.flush();
    return snapshotRead(this.env, this.liveRows, this.head);
  }

  async installPart(base: RaftBase, data: Uint8Array, order: { readonly isFirst: boolean; readonly isLast: boolean }): Promise<void> {
    const live = 1 - this.live;
    const table = this.rows[live === 0 ? 0 : 1];
    const incoming = order.isFirst ? new SnapshotRows() : this.incoming;
    if (!incoming) throw new DaosError('PROTO', 'a snapshot does not begin with its first part');
    this.incoming = incoming;
    const checkpoint = order.isLast ? await this.disk.reset(base) : undefined;
    let sum = 0;
    this.durably(() => {
      if (order.isFirst) table.clearSync();
      incoming.take(data, table);
      if (!checkpoint) return;
      sum = sumOf(table);
      statePut(this.meta, { applied: base.index, live, head: incoming.head }, sum);
      checkpointPut(this.meta, checkpoint);
      this.liveRows.clearSync();
    });
    if (!checkpoint) return;
    this.applied = base.index;
    this.head = incoming.head;
    this.live = live;
    this.sum = sum;
    this.changed = new StagedTable(tableOf(table));
    this.incoming = undefined;
    await this.disk.checkpointed(checkpoint);
  }

  /** The group as of the last entry of the log. */
  members(): readonly RaftId[] {
    const { base, entries } = this.load();
    const change = entries.findLast(({ kind }) => kind === 'members');
    return change ? membersDecode(change.data) : base.members;
  }

  /** Makes this replica the whole group: see `RaftDisk.dictate`. */
  async dictate(): Promise<void> {
    await this.disk.dictate(replicaIdToText(this.superblock.self));
    if (this.disk.wantsCheckpoint) await this.checkpoint();
  }

  /** Applies what the log holds, committed or not, in memory only. For tools that look into a replica that does not run. */
  applyAll(): void {
    const { entries } = this.load();
    const rest = entries.filter(({ index }) => index > this.applied);
    this.apply(
      rest.filter(({ kind }) => kind === 'data'),
      rest.at(-1)?.index,
    );
  }

  async close(): Promise<void> {
    await this.disk.close();
    await this.env.close();
  }

  private get liveRows(): Table {
    return this.rows[this.live === 0 ? 0 : 1];
  }

  /** Refusing the last replica would give up the whole database for one row. */
  private checkRows(path: string, isSalvaging: boolean): void {
    this.isCorrupt = sumOf(this.liveRows) !== this.sum;
    if (!this.isCorrupt) return;
    const problem = `the state of RDB replica ${path} does not match its checksum`;
    this.isRefused = this.members().length !== 1;
    if (this.isRefused && !isSalvaging) throw new DaosError('CSUM', problem);
    log.error(`${problem}; if there is no other replica, check the containers and snapshots of its pool, and copy them to a new pool`);
  }

  private apply(entries: readonly RaftEntry[], appliedTo: number | undefined): readonly RdbResult[] {
    const tree = new KvsTree(this.changed, this.head);
    const results = entries.map(({ data }) => tree.apply(entryDecode(data)) ?? tree.current.nextGeneration - 1);
    this.head = tree.current;
    this.applied = appliedTo ?? this.applied;
    return results;
  }

  /** Stores the state, and what of the log it still needs. */
  private async checkpoint(): Promise<void> {
    const checkpoint = this.disk.checkpoint();
    assert(checkpoint.base.index <= this.applied, 'the log has what the stored state lacks');
    this.flush(() => checkpointPut(this.meta, checkpoint));
    await this.disk.checkpointed(checkpoint);
  }

  /** Stores what entries changed since the last time, and something with it. */
  private flush(also: () => void = () => undefined): void {
    let { sum } = this;
    this.durably(() => {
      this.changed.write((row, before, after) => {
        sum = (sum - (before ? rowSum(row, before) : 0) + (after ? rowSum(row, after) : 0)) >>> 0;
      });
      statePut(this.meta, { applied: this.applied, live: this.live, head: this.head }, sum);
      also();
    });
    this.sum = sum;
    this.changed.discard();
  }

  private durably(run: () => void): void {
    this.env.runDurably(`RDB replica of ${this.superblock.uuid}`, run);
    this.env.renewReserve();
  }
}

function sumOf(rows: Table): number {
  let sum = 0;
  for (const { key, value } of rows.getRange()) sum = (sum + rowSum(key, value)) >>> 0;
  return sum;
}

function tableOf(rows: Table): KvsTable {
  return {
    get: (row) => rows.get(asBuffer(row)),
    range: (start, end, limit, reverse) => {
      const bounds = reverse ? { start: asBuffer(end), end: asBuffer(start) } : { start: asBuffer(start), end: asBuffer(end) };
      // Reverse ranges of the store include their upper bound and exclude the lower one.
      const found = [...rows.getRange({ ...bounds, reverse: reverse ?? false, limit: limit + (reverse ? 1 : 0) })];
      const inside = reverse ? found.filter(({ key }) => Buffer.compare(key, end) < 0) : found;
      return inside.slice(0, limit).map(({ key, value }) => ({ key: Buffer.from(key), value }));
    },
    put: (row, value) => rows.putSync(asBuffer(row), asBuffer(value)),
    remove: (row) => void rows.removeSync(asBuffer(row)),
  };
}

/** The storage library trusts the file that it maps: look at its first page before. */
function checkFile(path: string): void {
  const state = lmdbFileState(path);
  if (state === 'empty') throw new DaosError('DF_INVAL', `the creation of RDB replica ${path} was interrupted`);
  if (state !== 'lmdb') throw new DaosError('DF_INVAL', `${path} is not an RDB replica`);
}
