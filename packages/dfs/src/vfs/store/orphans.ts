import type { Transaction } from '@daos/client';
import { objectIdParse, objectIdToString, type ObjectId } from '@daos/common';
import { getLogger } from '@daos/gurt';

import type { FileSystem } from '../../file_system.js';
import type { FileLocks } from '../../locks/file_locks.js';
import { ORPHANS_DKEY, ORPHAN_RECORD_VERSION, orphanRecords } from '../../orphan_records.js';

const log = getLogger('dfs');

/** A session is found dead by two checks that are 20 s apart. */
const REAP_INTERVAL_MS = 11_000;

/** Files that are open without a link. Each belongs to the session of its client, and is freed by any other client once that has died. */
export class Orphans {
  /** The session under which each of this client's orphans is recorded. */
  private readonly owners = new Map<string, string>();
  private timer: NodeJS.Timeout | undefined;
  private reaping: Promise<void> | undefined;

  constructor(
    private readonly fs: FileSystem,
    private readonly locks: FileLocks,
  ) {}

  /** Undefined when the session is registered and alive. */
  join(): Promise<void> | undefined {
    const { session } = this.locks;
    return session.hasLease ? undefined : session.renew();
  }

  /** As `join`, if the file is an orphan of this client: after a pause it may have been freed. */
  confirm(oid: ObjectId): Promise<void> | undefined {
    return this.owners.size > 0 && this.owners.has(objectIdToString(oid)) ? this.join() : undefined;
  }

  async record(tx: Transaction, oid: ObjectId, isAdded: boolean): Promise<void> {
    const file = objectIdToString(oid);
    const akey = this.akeyOf(file);
    if (isAdded) await this.fs.shared.update(tx, ORPHANS_DKEY, [{ akey, type: 'single', value: Uint8Array.of(ORPHAN_RECORD_VERSION) }]);
    else await this.fs.shared.punchAkeys(tx, ORPHANS_DKEY, [akey]);
    if (isAdded) this.owners.set(file, akey.slice(0, -file.length - 1));
  }

  /** False when the file was linked, or freed because this client was taken for dead. */
  async isRecorded(tx: Transaction, oid: ObjectId): Promise<boolean> {
    const [record] = await this.fs.shared.fetch(tx, ORPHANS_DKEY, [{ akey: this.akeyOf(objectIdToString(oid)), type: 'single' }]);
    return (record?.size ?? 0) > 0;
  }

  /** After a commit that has removed the record. */
  forget(oid: ObjectId): void {
    this.owners.delete(objectIdToString(oid));
  }

  /** Frees the orphans of dead sessions now, and from then on at intervals. */
  start(): void {
    const reap = (): void => {
      this.reaping ??= this.reap()
        .catch((error: unknown) => log.debug(`freeing the unlinked files of dead clients: ${String(error)}`))
        .finally(() => (this.reaping = undefined));
    };
    this.timer = setInterval(reap, REAP_INTERVAL_MS).unref();
    reap();
  }

  stop(): void {
    clearInterval(this.timer);
  }

  async reap(): Promise<void> {
    const { shared, container } = this.fs;
    const verdicts = new Map<string, boolean>();
    for await (const { akey, session: owner, file } of orphanRecords(this.fs)) {
      if (!verdicts.has(owner)) verdicts.set(owner, await this.locks.session.isAlive(owner));
      if (verdicts.get(owner)) continue;
      await container.runTx(async (tx) => {
        // Its owner may have linked the file since, and a later release may mean something else by the record.
        const [record] = await shared.fetch(tx, ORPHANS_DKEY, [{ akey, type: 'single' }]);
        if (record?.data[0] !== ORPHAN_RECORD_VERSION) return tx.abort();
        await this.fs.openDirectoryObject(objectIdParse(file)).punch(tx);
        await shared.punchAkeys(tx, ORPHANS_DKEY, [akey]);
      });
    }
  }

  private akeyOf(file: string): string {
    return `${this.owners.get(file) ?? this.locks.session.id}/${file}`;
  }
}
