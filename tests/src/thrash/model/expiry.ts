import { ABSENT } from '../../simulation/workloads/history/ledger.js';
import type { Contents, Outcome } from './contents.js';
import { EXPIRING_FILES, treeWith, type ModelFile } from './files.js';

/** The day of the gateway's lifecycle rules. A file expires after one, at the next midnight. */
export const DAY_MS = 3000;

/** When a lifecycle rule may remove a file: a day after it was written, and never for the age of the file that it has replaced. */
export class Expiry {
  private readonly pending = new Map<ModelFile, (outcome: Outcome) => void>();

  constructor(
    private readonly contents: () => Contents,
    private readonly nowMs: () => number,
  ) {}

  /** Call it before a write. Returns the function that records its success. */
  writing(file: ModelFile): () => void {
    this.pending.get(file)?.('buffered');
    this.pending.delete(file);
    const end = this.allow(file, this.nowMs() + DAY_MS);
    return () => void this.pending.set(file, end);
  }

  /** Files that a rollback brings back are old. */
  rollingBack(): void {
    for (const file of EXPIRING_FILES) this.allow(file, this.nowMs());
  }

  private allow(file: ModelFile, startMs: number): (outcome: Outcome) => void {
    return this.contents().begin('the lifecycle rule', treeWith(file, ABSENT), { startMs });
  }
}
