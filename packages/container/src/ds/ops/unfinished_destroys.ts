import { uuidFromBytes } from '@daos/common';
import { errorMessage, getLogger, systemClock, type Timer } from '@daos/gurt';

import type { ContService } from '../cont_service.js';
import { PATH_CONTS } from '../layout.js';
import { finishDestroy } from './destroy.js';

/** Until then its client may still be retrying, and would get DER_NONEXIST. */
const DELAY_MS = 60_000;
const log = getLogger('cont');

/** Completes the destroys that have failed half way. No listing shows their containers, so nobody else would free their space. */
export class UnfinishedDestroys {
  private timer: Timer | undefined;
  private isLeading = false;

  constructor(private readonly service: ContService) {}

  start(): void {
    this.isLeading = true;
    this.schedule();
  }

  stop(): void {
    this.isLeading = false;
    this.timer?.cancel();
  }

  schedule(): void {
    this.timer?.cancel();
    if (this.isLeading) this.timer = systemClock.setTimer(DELAY_MS, () => void this.finish());
  }

  private async finish(): Promise<void> {
    const { service } = this;
    const { pool } = service;
    try {
      const marked = await pool.read((tx) =>
        [...tx.childKeys(PATH_CONTS)].map(uuidFromBytes).filter((uuid) => service.isDestroying(tx, uuid)),
      );
      for (const uuid of marked) await pool.change(async (tx) => service.isDestroying(tx, uuid) && finishDestroy(service, tx, uuid));
    } catch (error) {
      if (this.isLeading) log.warn(`pool ${pool.uuid}: cannot finish destroying a container yet: ${errorMessage(error)}`);
      this.schedule();
    }
  }
}
