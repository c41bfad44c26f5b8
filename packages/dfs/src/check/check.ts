import type { Container } from '@daos/client';
import { isDaosError, objectIdToString, type ObjectId } from '@daos/common';

import { UploadRecords } from '../keyspace/upload_records.js';
import { HISTORY_NAMES } from '../layout.js';
import { dfsMount } from '../mount.js';
import { entryFetch } from '../namespace/lookup.js';
import { markBelow } from './mark.js';
import { relink } from './relink.js';

export interface DfsCheckOptions {
  /** What to do with leaked objects; `relinkIn` names a directory below `/lost+found`. Default: they stay as they are. */
  readonly leaked?: 'remove' | { readonly relinkIn: string } | undefined;
  /** Also compares the replicas of every object. */
  readonly verify?: boolean;
  /** Receives a line for each step and each inconsistent object; with `listLeaked` also for each leaked one. */
  readonly report?: (line: string) => void;
  readonly listLeaked?: boolean;
  readonly signal?: AbortSignal;
}

export interface DfsCheckResult {
  /** IDs of objects that no entry leads to. */
  readonly leaked: readonly string[];
  /** IDs of objects whose replicas differ or are damaged. */
  readonly inconsistent: readonly string[];
}

/** Finds leaked objects. Open the container exclusively: a concurrent create or rename would make a good object look leaked. */
export async function dfsCheck(container: Container, options: DfsCheckOptions = {}): Promise<DfsCheckResult> {
  const { leaked: action, verify, listLeaked, report = () => undefined, signal = new AbortController().signal } = options;
  await using files = await dfsMount(container, { mode: 'rw' });
  report('Iterating namespace and marking objects');
  const named = new Set([files.root.oid, files.root.place.folder.oid, files.fs.orphans.tableOid].map(objectIdToString));
  const count = await markBelow(files.fs, files.root.oid, named, signal);
  report(`marked ${count + 1} files/directories`);
  for (const name of Object.values(HISTORY_NAMES)) {
    const top = await entryFetch(files.fs.shared, name);
    if (!top) continue;
    const marked = await markBelow(files.fs, top.oid, named.add(objectIdToString(top.oid)), signal);
    if (name === HISTORY_NAMES.table) report(`marked ${marked} old versions and delete markers`);
  }
  named.add(objectIdToString(container.namesOid));
  for await (const { oid } of container.names({ signal })) named.add(objectIdToString(oid));
  const records = new UploadRecords(files.fs);
  for (const upload of await records.uploads()) for (const oid of await records.objectsOf(upload)) named.add(objectIdToString(oid));
  report('Checking unmarked OIDs');
  const leaked: string[] = [];
  const inconsistent: string[] = [];
  let verified = 0;
  for await (const oid of container.objects({ signal })) {
    const id = objectIdToString(oid);
    const isLeaked = !named.has(id);
    if (isLeaked) {
      leaked.push(id);
      if (listLeaked) report(`leaked OID ${id}`);
    }
    if (typeof action === 'object' && (await container.objOpen(oid, { mode: 'rw' }).restoreBound?.({ signal }))) {
      report(`restored the size of OID ${id}, which has lost its first chunk`);
    }
    if (isLeaked && action === 'remove') await container.objOpen(oid, { mode: 'rw' }).punch(undefined);
    else if (verify) {
      const difference = await differenceIn(container, oid, signal);
      verified++;
      if (difference === undefined) continue;
      inconsistent.push(id);
      report(`inconsistent OID ${id}: ${difference}`);
    }
  }
  if (verify) report(`verified ${verified} objects, ${inconsistent.length} of them inconsistent`);
  if (typeof action === 'object') report(await relink(files, leaked, action.relinkIn, signal));
  report(`Number of leaked OIDs in namespace = ${leaked.length}`);
  return { leaked, inconsistent };
}

/** What is wrong with the replicas of an object; undefined when they are the same. */
async function differenceIn(container: Container, oid: ObjectId, signal: AbortSignal): Promise<string | undefined> {
  try {
    await container.objOpen(oid, { mode: 'ro' }).verify(undefined, { signal });
    return undefined;
  } catch (error) {
    if (isDaosError(error, 'MISMATCH', 'CSUM')) return error.detail;
    throw error;
  }
}
