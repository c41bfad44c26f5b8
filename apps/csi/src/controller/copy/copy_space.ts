import type { Container } from '@daos/client';
import type { Uuid } from '@daos/common';
import { formatBytes } from '@daos/control';

import { CsiError } from '../../status.js';

/** The pool is queried again after this much, because other volumes write too, and the size of a source may be unknown. */
const CHECK_BYTES = 16 * 1024 * 1024;
/** What a copy leaves to the other volumes. It exceeds what the copies have in flight. */
const SPARE_BYTES = 128 * 1024 * 1024;

type Draft = Pick<Container, 'poolSpace'>;

/** Stops a copy before it exceeds its volume (OUT_OF_RANGE) or fills its pool (RESOURCE_EXHAUSTED). */
export class CopySpace {
  private draft: Draft | undefined;
  private copiedBytes = 0;
  private checkedBytes = 0;

  constructor(
    private readonly pool: Uuid,
    private readonly running: Set<CopySpace>,
    private readonly expectedBytes: number,
    private readonly limitBytes: number,
  ) {}

  /** Before the first byte. What the earlier copies have yet to write counts as used. */
  async reserve(draft: Draft): Promise<void> {
    this.draft = draft;
    this.checkLimit(this.expectedBytes);
    const sharing = [...this.running.add(this)].filter(({ pool }) => pool === this.pool);
    await this.checkPool(sharing.reduce((bytes, copy) => bytes + Math.max(0, copy.expectedBytes - copy.copiedBytes), 0));
  }

  async spend(bytes: number): Promise<void> {
    this.checkLimit((this.copiedBytes += bytes));
    if (this.copiedBytes - this.checkedBytes < CHECK_BYTES) return;
    this.checkedBytes = this.copiedBytes;
    await this.checkPool(0);
  }

  release(): void {
    this.running.delete(this);
  }

  private checkLimit(bytes: number): void {
    if (bytes <= this.limitBytes) return;
    throw new CsiError(
      'OUT_OF_RANGE',
      `the source holds at least ${formatBytes(bytes)}: request more than ${formatBytes(this.limitBytes)}`,
    );
  }

  private async checkPool(neededBytes: number): Promise<void> {
    const { availableBytes = 0 } = (await this.draft?.poolSpace()) ?? {};
    if (neededBytes + SPARE_BYTES <= availableBytes) return;
    const state = `copying needs ${formatBytes(neededBytes + SPARE_BYTES)} of pool ${this.pool}, which has ${formatBytes(availableBytes)} left`;
    throw new CsiError('RESOURCE_EXHAUSTED', `${state}: delete volumes or snapshots, or run "dmg pool resize"`);
  }
}
