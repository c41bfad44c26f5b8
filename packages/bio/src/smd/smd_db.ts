import { closeSync, constants } from 'node:fs';

import { DaosError, LmdbEnv, diskError, isNoRoom, lmdbError, lmdbFileState, type LmdbFileState } from '@daos/common';
import { openInPlace } from '@daos/native';
import * as lmdb from 'lmdb';

import { ioError } from '../io_error.js';

/** Grows with devices, targets and pools: a few hundred bytes each. */
const MAP_BYTES = 128 * 1024 * 1024;
const VERSION_KEY = 'version';
/** Layout of keys and rows. Another one is refused, never guessed. */
export const SMD_VERSION = 1;
const KEY_BYTES_MAX = 128;

/** A table of the store; a key is `table/uuid` or `table/number`. */
export type SmdTable =
  | 'device'
  | 'target'
  | 'meta_target'
  | 'wal_target'
  | 'pool'
  | 'meta_pool'
  | 'wal_pool'
  | 'rdb_data'
  | 'rdb_meta'
  | 'rdb_wal'
  | 'ex_pool'
  | 'ex_rdb'
  | 'ctrlr_data';

type Store = lmdb.RootDatabase<string, string>;

/**
 * The SMD store of a server: which device serves which target, which blobs a pool has. An LMDB environment of its own;
 * every call is one durable transaction. One process opens it, in one thread.
 */
export class SmdDb {
  private isWriting = false;

  private constructor(
    readonly path: string,
    private readonly env: LmdbEnv<Store>,
  ) {}

  /**
   * Opens the store at `path` (a file; made when it is not there, unless it has to be). DER_NONEXIST, DER_DF_INCOMPT for a version that this program does
   * not know: nothing is changed then. DER_DF_INVAL when it is damaged or something else.
   */
  static async open(path: string, { mustExist = false }: { readonly mustExist?: boolean } = {}): Promise<SmdDb> {
    const isNew = checkFile(path) === 'new';
    if (isNew && mustExist) throw new DaosError('NONEXIST', `${path} is missing or empty: it is not an SMD store`);
    const env = openEnv(path);
    try {
      checkVersion(path, env.store, isNew);
    } catch (error) {
      await env.close();
      throw error;
    }
    return new SmdDb(path, env);
  }

  async close(): Promise<void> {
    await this.env.close();
  }

  /** A row, checked by `decode`, which gets what JSON held and throws when it is not a row. */
  get<T>(table: SmdTable, key: string | number, decode: (row: unknown) => T): T | undefined {
    const text = this.env.store.get(keyOf(table, key));
    return text === undefined ? undefined : this.decodeRow(`${table}/${key}`, text, decode);
  }

  /** DER_NOSPACE, DER_NVME_IO: nothing is changed. */
  put(table: SmdTable, key: string | number, row: object): void {
    const name = keyOf(table, key);
    this.written(() => this.env.store.putSync(name, JSON.stringify(row)));
  }

  /** Errors as of `put`. */
  remove(table: SmdTable, key: string | number): void {
    const name = keyOf(table, key);
    this.written(() => this.env.store.removeSync(name));
  }

  /** All rows of a table in the order of their keys (as text). */
  *list<T>(table: SmdTable, decode: (row: unknown) => T): Generator<{ key: string; row: T }> {
    const prefix = `${table}/`;
    // '0' is what follows '/'
    for (const { key, value } of this.env.store.getRange({ start: prefix, end: `${table}0`, snapshot: true })) {
      yield { key: key.slice(prefix.length), row: this.decodeRow(key, value, decode) };
    }
  }

  /** All changes of `action`, or none when it throws; durable when the call returns. Errors as of `put`. */
  transaction<T>(action: () => T): T {
    let failure: { error: unknown } | undefined;
    const result = this.written(() =>
      this.env.store.transactionSync(() => {
        try {
          return action();
        } catch (error) {
          failure = { error };
          return lmdb.ABORT;
        }
      }),
    );
    if (failure) throw failure.error;
    return result as T;
  }

  private written<T>(write: () => T): T {
    // a part of a transaction
    if (this.isWriting) return write();
    this.isWriting = true;
    try {
      return write();
    } catch (error) {
      this.env.reopen();
      throw lmdbError(error, this.path, this.path);
    } finally {
      this.isWriting = false;
    }
  }

  private decodeRow<T>(name: string, text: string, decode: (row: unknown) => T): T {
    try {
      return decode(JSON.parse(text));
    } catch (error) {
      throw new DaosError('DF_INVAL', `row ${name} of ${this.path} is damaged: ${(error as Error).message}`, { cause: error });
    }
  }
}

/** DER_DF_INVAL when there is a file that is no store. */
function checkFile(path: string): 'new' | 'old' {
  let state: LmdbFileState;
  try {
    state = lmdbFileState(path);
  } catch (error) {
    throw ioError(error, `open ${path}`);
  }
  if (state === 'other') throw new DaosError('DF_INVAL', `${path} is not an SMD store, or is truncated`);
  return state === 'lmdb' ? 'old' : 'new';
}

function openEnv(path: string): LmdbEnv<Store> {
  const options = {
    encoding: 'string' as const,
    noSubdir: true,
    mapSize: MAP_BYTES,
    maxDbs: 1,
    // a commit is done when it is durable
    overlappingSync: false,
    noMemInit: true,
  };
  try {
    closeSync(openInPlace(path, constants.O_RDWR | constants.O_CREAT, 0o664));
    return LmdbEnv.open(path, () => lmdb.open<string, string>(path, options));
  } catch (error) {
    if (isNoRoom(error)) throw diskError(error, path);
    throw new DaosError('DF_INVAL', `${path} is not an SMD store: ${(error as Error).message}`, { cause: error });
  }
}

function checkVersion(path: string, store: Store, isNew: boolean): void {
  const version = store.get(VERSION_KEY);
  if (version === String(SMD_VERSION)) return;
  if (version !== undefined) {
    throw new DaosError('DF_INCOMPT', `${path} has SMD version ${version}; this release supports version ${SMD_VERSION}`);
  }
  // an empty file of ours is a creation that was interrupted
  const isEmpty = [...store.getKeys({ limit: 1 })].length === 0;
  if (!isNew && !isEmpty) throw new DaosError('DF_INCOMPT', `${path} is an LMDB file without an SMD version`);
  store.putSync(VERSION_KEY, String(SMD_VERSION));
}

function keyOf(table: SmdTable, key: string | number): string {
  const text = `${table}/${key}`;
  if (text.length > KEY_BYTES_MAX) throw new DaosError('INVAL', `"${text}" is too long for a key`);
  return text;
}
