import type { Lock } from './lock_list.js';

/** Other sessions treat a stored owner as opaque, so it carries the lock's handle behind this character. */
const HANDLE_SEPARATOR = '\0';

/** What is stored of a file's locks. */
export interface LockRecord {
  /** Without those that the keeper has in mind. */
  readonly locks: readonly Lock[];
  /** The session that keeps the locks by itself, as long as nobody else wants any. */
  readonly keeper?: string | undefined;
  /** Somebody else does: the keeper is to store them. */
  readonly isRecalled?: boolean | undefined;
}

export function encodeLocks(record: LockRecord): Buffer {
  const locks = record.locks.map(({ handle, ...lock }) =>
    handle === undefined ? lock : { ...lock, owner: lock.owner + HANDLE_SEPARATOR + handle },
  );
  return Buffer.from(JSON.stringify({ ...record, locks }, (_, value: unknown) => (typeof value === 'bigint' ? value.toString() : value)));
}

export function decodeLocks(bytes: Uint8Array): LockRecord {
  if (bytes.length === 0) return { locks: [] };
  type Stored = Omit<LockRecord, 'locks'> & { readonly locks: readonly (Omit<Lock, 'start' | 'end'> & { start: string; end: string })[] };
  const stored = JSON.parse(Buffer.from(bytes).toString()) as Stored;
  return {
    ...stored,
    locks: stored.locks.map((lock) => ({ ...lock, ...ownerOf(lock.owner), start: BigInt(lock.start), end: BigInt(lock.end) })),
  };
}

function ownerOf(stored: string): Pick<Lock, 'owner' | 'handle'> {
  const at = stored.lastIndexOf(HANDLE_SEPARATOR);
  return at < 0 ? { owner: stored } : { owner: stored.slice(0, at), handle: stored.slice(at + 1) };
}
