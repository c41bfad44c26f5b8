import type { Epoch } from '@daos/common';

import type { AkeyHead } from '../../layout/head.js';

/** Tells somebody who looks at old records of one array, and is not always there, that some of them changed. */
export class ExtentWatch {
  isDisturbed = false;
  /** Grows with each change, those of the watcher included, and when a newer record is deleted: that uncovers old ones. */
  changes = 0;
  /** Deletions, of any epoch, that may have brought covered records to the top. */
  uncoverings = 0;

  constructor(
    readonly akeyNo: number,
    readonly hi: Epoch,
    readonly end: () => void,
  ) {}
}

/** The watches of one pool: few, since each belongs to an aggregation that runs. */
export class ExtentWatches {
  private watches: readonly ExtentWatch[] = [];

  add(akeyNo: number, hi: Epoch): ExtentWatch {
    const watch: ExtentWatch = new ExtentWatch(akeyNo, hi, () => {
      this.watches = this.watches.filter((other) => other !== watch);
    });
    this.watches = [...this.watches, watch];
    return watch;
  }

  deleted(head: AkeyHead, ref: { readonly epoch: Epoch }): void {
    this.changed(head, ref);
    for (const watch of this.watches) {
      if (watch.akeyNo !== head.no) continue;
      watch.uncoverings++;
      if (ref.epoch > watch.hi) watch.changes++;
    }
  }

  changed({ no }: AkeyHead, { epoch }: { readonly epoch: Epoch }): void {
    for (const watch of this.watches) {
      if (watch.akeyNo !== no || epoch > watch.hi) continue;
      watch.isDisturbed = true;
      watch.changes++;
    }
  }
}
