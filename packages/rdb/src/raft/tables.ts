import { closeSync, constants } from 'node:fs';

import { LmdbEnv, diskError, isNoRoom, lmdbError } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { GrowthReserve, openInPlace } from '@daos/native';
import { open, type Database, type RangeOptions, type RootDatabase } from 'lmdb';

const log = getLogger('rdb');

type Root = RootDatabase<Buffer, Buffer>;

/** For what is changed between two checkpoints: a new page for each that has changed. */
const RESERVE_BYTES = 1024 * 1024;
const TABLE_OPTIONS = { encoding: 'binary', keyEncoding: 'binary' } as const;

/** A file of tables, with blocks behind its end for when the disk is full. */
export class TableEnv {
  /** Counts how often the file was opened again: what read it before is of no use then. */
  generation = 0;
  private readonly reserve: GrowthReserve;
  private renewals: Promise<unknown> = Promise.resolve();

  private constructor(
    readonly file: string,
    private readonly env: LmdbEnv<Root>,
  ) {
    this.reserve = new GrowthReserve(file, RESERVE_BYTES);
    this.renewReserve();
  }

  /** Opens a file of which every transaction is on stable storage when it returns. DER_NOSPACE. */
  static open(path: string, mapBytes?: number): TableEnv {
    const options = {
      ...TABLE_OPTIONS,
      path,
      noSubdir: true,
      maxDbs: 8,
      overlappingSync: false,
      ...(mapBytes === undefined ? {} : { mapSize: mapBytes }),
    };
    try {
      closeSync(openInPlace(path, constants.O_RDWR | constants.O_CREAT, 0o664));
      return new TableEnv(
        path,
        LmdbEnv.open(path, () => open<Buffer, Buffer>(options)),
      );
    } catch (error) {
      throw isNoRoom(error) ? diskError(error, path) : error;
    }
  }

  get root(): Root {
    return this.env.store;
  }

  /** Sets blocks aside again, in the background, if there are any. */
  renewReserve(): void {
    const renewal = this.reserve
      .renew()
      .catch((error: unknown) => log.debug(`cannot renew the space reserve of ${this.file}: ${String(error)}`));
    this.renewals = this.renewals.then(() => renewal);
  }

  /** Runs writes in one transaction, all or nothing. DER_NOSPACE when there is no room, DER_IO for other failures. */
  runDurably<T>(subject: string, run: () => T): T {
    try {
      const result = this.root.transactionSync(run);
      this.root.resetReadTxn();
      return result;
    } catch (error) {
      this.generation++;
      this.env.reopen();
      throw lmdbError(error, `${subject} cannot be written`, this.file, 'IO');
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.env.close(), this.renewals]);
  }
}

/** A table of a file, also when that was opened again. */
export class Table {
  private generation: number;
  private opened: Database<Buffer, Buffer>;

  constructor(
    private readonly env: TableEnv,
    private readonly name: string,
  ) {
    this.generation = env.generation;
    this.opened = this.open();
  }

  get(key: Buffer): Buffer | undefined {
    return this.table.get(key);
  }

  getRange(options: RangeOptions = {}): Iterable<{ key: Buffer; value: Buffer }> {
    return this.table.getRange(options);
  }

  putSync(key: Buffer, value: Buffer): void {
    this.table.putSync(key, value);
  }

  removeSync(key: Buffer): void {
    this.table.removeSync(key);
  }

  clearSync(): void {
    this.table.clearSync();
  }

  private get table(): Database<Buffer, Buffer> {
    if (this.generation !== this.env.generation) {
      this.opened = this.open();
      this.generation = this.env.generation;
    }
    return this.opened;
  }

  private open(): Database<Buffer, Buffer> {
    return this.env.root.openDB<Buffer, Buffer>(this.name, TABLE_OPTIONS);
  }
}

export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
