import type { CreatedEntry, EntryAttributes, EntryBody, EntryUpdate, NewEntry } from '@daos/dfs';

import { BatchQueue } from './batch_queue.js';
import { CopyError, daosErrorOf, isHopeless } from '../copy_error.js';
import { DfsFolder, hasHoles } from '../dfs_folder.js';
import type { TreeFolder } from '../folder.js';

/** What happens to an entry once its batch is over. Neither function rejects. */
export interface Continuation<Result> {
  readonly onCommitted: (result: Result) => Promise<void>;
  readonly onFailed: (error: unknown) => Promise<void>;
}

/**
 * The changes to a container that wait for a shared commit. A batch fails as a whole and does not say which entry is to blame, so the
 * copier then repeats each entry on its own, and reports those that fail again.
 */
export class Batches {
  private readonly creations = new BatchQueue<NewEntry & Continuation<CreatedEntry>>((items) =>
    this.send<NewEntry, CreatedEntry>(items, ({ directory }) => directory.batches.create(items)),
  );
  private readonly updates = new BatchQueue<EntryUpdate & Continuation<unknown>>((items) =>
    this.send<EntryUpdate, unknown>(items, ({ entry }) => entry.directory.batches.update(items).then(() => items)),
  );

  /** Batches that were not sent when the copy stops are discarded. */
  constructor(private readonly isStopped: () => boolean) {}

  get isIdle(): boolean {
    return this.creations.isIdle && this.updates.isIdle;
  }

  /** Queues a new entry, with a copy of its content. False when it cannot be part of a batch. */
  create(to: TreeFolder, name: Buffer, body: EntryBody, attributes: EntryAttributes, next: Continuation<CreatedEntry>): boolean {
    if (!(to instanceof DfsFolder)) return false;
    const { directory } = to;
    if (body.kind === 'file' && (!directory.batches.fits(directory, body.content) || hasHoles(body.content))) return false;
    const own = body.kind === 'file' ? { ...body, content: Buffer.from(body.content) } : body;
    this.creations.add(
      { directory, name, body: own, attributes, ...next },
      bytesOf(attributes) + (own.kind === 'file' ? own.content.length : 0),
    );
    return true;
  }

  update(entry: CreatedEntry, attributes: EntryAttributes, next: Continuation<unknown>): void {
    this.updates.add({ entry, attributes, ...next }, bytesOf(attributes));
  }

  /** Waits while too many batches are in flight. */
  async ready(): Promise<void> {
    await this.creations.ready();
    await this.updates.ready();
  }

  /** Commits what is queued. The continuations may queue more. */
  async drain(): Promise<void> {
    await this.creations.drain();
    await this.updates.drain();
  }

  private async send<Item, Result>(
    items: readonly (Item & Continuation<Result>)[],
    commit: (first: Item) => Promise<readonly Result[]>,
  ): Promise<void> {
    const [first] = items;
    if (!first || this.isStopped()) return;
    let results: readonly Result[];
    try {
      results = await commit(first);
    } catch (error) {
      for (const item of items) await item.onFailed(error);
      return;
    }
    for (const [i, result] of results.entries()) await items[i]?.onCommitted(result);
  }
}

/** The failure of an entry whose batch has failed, if repeating it is pointless: the system is lost, and the outcome unknown. */
export function finalFailure(what: string, path: string, error: unknown): CopyError | undefined {
  return isHopeless(daosErrorOf(error)) ? new CopyError(what, path, error) : undefined;
}

function bytesOf({ xattrs }: EntryAttributes): number {
  return [...(xattrs ?? [])].reduce((sum, [name, value]) => sum + name.length + value.length, 0);
}
