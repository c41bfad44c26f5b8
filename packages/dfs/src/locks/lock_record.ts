import type { Lock } from './lock_list.js';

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
  return Buffer.from(JSON.stringify(record, (_, value: unknown) => (typeof value === 'bigint' ? value.toString() : value)));
}

export function decodeLocks(bytes: Uint8Array): LockRecord {
  if (bytes.length === 0) return { locks: [] };
  type Stored = Omit<LockRecord, 'locks'> & { readonly locks: readonly (Omit<Lock, 'start' | 'end'> & { start: string; end: string })[] };
  const stored = JSON.parse(Buffer.from(bytes).toString()) as Stored;
  return { ...stored, locks: stored.locks.map((lock) => ({ ...lock, start: BigInt(lock.start), end: BigInt(lock.end) })) };
}
