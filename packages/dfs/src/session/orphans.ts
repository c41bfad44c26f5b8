import type { DaosObject, Transaction, Tx } from '@daos/client';
import { ObjectType, objectIdParse, objectIdToString, type ObjectId } from '@daos/common';
import { errorMessage, getLogger } from '@daos/gurt';

import type { FileSystem } from '../file_system.js';

const log = getLogger('dfs');

const REAP_INTERVAL_MS = 11_000;
const RECORD_VERSION = 1;
const RECORD_NAME = /^([0-9a-f]+)\/(\d+\.\d+)$/;
const AKEY = 'orphan';
/** Earlier releases have all records as akeys of this dkey of the superblock's object. */
export const OLD_DKEY = 'orphans';
const TYPE_SHIFT = 56n;

/** Where a record is stored. Its value is one byte: the version. */
export interface Place {
  readonly object: DaosObject;
  readonly dkey: string;
  readonly akey: string;
}

export interface OrphanRecord {
  readonly place: Place;
  readonly session: string;
  readonly oid: ObjectId;
}

/**
 * Files without a link: open ones, and new ones that are being written. Each has a record, named `SESSION/OID`, by which any client frees it
 * once that session has died. The records are dkeys of an object of their own, so that they do not conflict with each other.
 */
export class Orphans {
  readonly tableOid: ObjectId;
  /** The session under which each of this client's orphans is recorded. */
  private readonly owners = new Map<string, string>();
  private readonly holds = new Map<string, { count: number; mayBeOrphan: boolean }>();
  /** By file: the records that `free` has failed to remove. */
  private readonly unfreed = new Map<string, Omit<OrphanRecord, 'session'>>();
  private opened: DaosObject | undefined;
  private timer: NodeJS.Timeout | undefined;
  private reaping: Promise<void> | undefined;

  constructor(private readonly fs: FileSystem) {
    this.tableOid = orphanTableOf(fs.shared.oid);
  }

  /** Before `record`. Undefined when the session is stored and alive. */
  join(): Promise<void> | undefined {
    this.start();
    return this.fs.session.hasLease ? undefined : this.fs.session.renew();
  }

  /** As `join`, if the file is an orphan of this client: after a pause it may have been freed. */
  confirm(oid: ObjectId): Promise<void> | undefined {
    return this.owners.size > 0 && this.owners.has(objectIdToString(oid)) ? this.join() : undefined;
  }

  /** Whether the file is an orphan of this client, and cannot have been freed. */
  async owns(oid: ObjectId): Promise<boolean> {
    await this.confirm(oid);
    return this.owners.get(objectIdToString(oid)) === this.fs.session.id;
  }

  async record(tx: Transaction, oid: ObjectId, isAdded: boolean): Promise<void> {
    if (!isAdded) return erase(tx, this.placeOf(oid));
    const { object, dkey, akey } = this.placeOf(oid);
    this.owners.set(objectIdToString(oid), dkey.slice(0, dkey.indexOf('/')));
    await object.update(tx, dkey, [{ akey, type: 'single', value: Uint8Array.of(RECORD_VERSION) }]);
  }

  /** False when the file was linked, or freed because this client was taken for dead. */
  isRecorded(tx: Transaction, oid: ObjectId): Promise<boolean> {
    return exists(tx, this.placeOf(oid));
  }

  /** After a commit that has removed the record. */
  forget(oid: ObjectId): void {
    this.owners.delete(objectIdToString(oid));
  }

  /** Until the result is called, this client makes the file an orphan instead of freeing it. The last holder then frees it. */
  hold(oid: ObjectId, mayBeOrphan = false): () => Promise<void> {
    const file = objectIdToString(oid);
    const hold = this.holds.get(file) ?? { count: 0, mayBeOrphan };
    this.holds.set(file, hold);
    hold.count++;
    hold.mayBeOrphan ||= mayBeOrphan;
    return async () => {
      if (--hold.count === 0 && this.holds.delete(file) && hold.mayBeOrphan) await this.free(oid, false);
    };
  }

  isHeld(oid: ObjectId): boolean {
    return this.holds.size > 0 && this.holds.has(objectIdToString(oid));
  }

  /** Unless the file is known to have no other owner, the record decides: the outcome of a commit can be unknown. Never rejects. */
  async free(oid: ObjectId, isUnowned: boolean): Promise<void> {
    const place = this.placeOf(oid);
    await this.freeAt(place, oid, isUnowned).catch((error: unknown) => {
      log.warn(`an unlinked file will be freed later: ${errorMessage(error)}`);
      this.unfreed.set(objectIdToString(oid), { place, oid });
    });
    this.forget(oid);
  }

  /** Frees the orphans of dead sessions now, and from then on at intervals. */
  start(): void {
    if (this.timer) return;
    const reap = (): void => {
      this.reaping ??= this.reap()
        .catch((error: unknown) => log.debug(`freeing the unlinked files of dead clients: ${String(error)}`))
        .finally(() => (this.reaping = undefined));
    };
    this.timer = setInterval(reap, REAP_INTERVAL_MS).unref();
    reap();
  }

  /** Frees the orphans that are still held. */
  async close(): Promise<void> {
    clearInterval(this.timer);
    for (const [file, { mayBeOrphan }] of this.holds)
      if (this.holds.delete(file) && mayBeOrphan) await this.free(objectIdParse(file), false);
  }

  async reap(): Promise<void> {
    const verdicts = new Map<string, boolean>();
    for await (const { place, session, oid } of this.list()) {
      if (!verdicts.has(session)) verdicts.set(session, await this.fs.session.isAlive(session));
      if (!verdicts.get(session)) await this.freeAt(place, oid, false);
    }
    for (const [file, { place, oid }] of this.unfreed) {
      if (!this.isHeld(oid)) await this.freeAt(place, oid, false);
      this.unfreed.delete(file);
    }
  }

  /** Before a repair links a file again: it would otherwise be freed with its dead session. */
  async dropRecords(file: ObjectId): Promise<void> {
    for await (const { place, oid } of this.list()) {
      if (objectIdToString(oid) === objectIdToString(file)) await erase(undefined, place);
    }
  }

  /** The records of all sessions. */
  list(): AsyncGenerator<OrphanRecord> {
    return orphanRecords(this.fs.shared, this.table);
  }

  private get table(): DaosObject {
    return (this.opened ??= this.fs.openDirectoryObject(this.tableOid));
  }

  private placeOf(oid: ObjectId): Place {
    const file = objectIdToString(oid);
    return { object: this.table, dkey: `${this.owners.get(file) ?? this.fs.session.id}/${file}`, akey: AKEY };
  }

  private freeAt(place: Place, oid: ObjectId, isUnowned: boolean): Promise<void> {
    return this.fs.container.runTx(async (tx) => {
      if (!isUnowned && !(await exists(tx, place))) return tx.abort();
      await this.fs.openDirectoryObject(oid).punch(tx);
      await erase(tx, place);
    });
  }
}

/** The ID of the superblock's object, with another type. */
export function orphanTableOf({ hi, lo }: ObjectId): ObjectId {
  return { hi: hi | (BigInt(ObjectType.AKEY_LEXICAL) << TYPE_SHIFT), lo };
}

export async function* orphanRecords(shared: DaosObject, table: DaosObject): AsyncGenerator<OrphanRecord> {
  for (const isOld of [false, true]) {
    for await (const key of isOld ? shared.akeys(OLD_DKEY) : table.dkeys()) {
      const [name, session, file] = RECORD_NAME.exec(Buffer.from(key).toString('latin1')) ?? [];
      if (name === undefined || session === undefined || file === undefined) continue;
      const place = isOld ? { object: shared, dkey: OLD_DKEY, akey: name } : { object: table, dkey: name, akey: AKEY };
      yield { place, session, oid: objectIdParse(file) };
    }
  }
}

/** A later release may mean something else by a record of another version. */
export async function exists(tx: Tx | undefined, { object, dkey, akey }: Place): Promise<boolean> {
  const [record] = await object.fetch(tx, dkey, [{ akey, type: 'single' }]);
  return record !== undefined && record.size > 0 && record.data[0] === RECORD_VERSION;
}

function erase(tx: Transaction | undefined, { object, dkey, akey }: Place): Promise<void> {
  return dkey === OLD_DKEY ? object.punchAkeys(tx, dkey, [akey]) : object.punchDkey(tx, dkey);
}
