import type { Random } from '@daos/gurt';

import type { LmdbStore } from '../../src/umem/lmdb_store.js';
import { turn, type FaultyDisk } from './faulty_disk.js';

/** A commit takes up to so many turns of the event loop, before and after it is durable. */
const COMMIT_TURNS_MAX = 4;

/** Thrown in the middle of a recovery. */
export class PowerCut extends Error {}

/**
 * The process and its disk from one start to its end. Commits of LMDB run on this thread and take a random number of
 * turns, so that a seed replays them.
 */
export class Machine {
  isRunning = true;
  /** Transactions until the power is cut in front of one. */
  transactionsLeft = Infinity;
  readonly life: number;
  private store: LmdbStore | undefined;

  constructor(
    private readonly disk: FaultyDisk,
    private readonly random: Random,
  ) {
    this.life = disk.currentLife;
  }

  /** LMDB whose commits stop with the machine: each is durable as a whole or not at all. */
  guard(store: LmdbStore): LmdbStore {
    this.store = store;
    const batch = async (action: () => void): Promise<boolean> => {
      this.countTransaction();
      await this.pass();
      // the machine may have stopped between the last turn and now
      if (this.isRunning) store.transactionSync(action);
      await this.pass();
      if (!this.isRunning) await new Promise(() => undefined);
      return true;
    };
    const transactionSync = (action: () => unknown): unknown => {
      this.countTransaction();
      return store.transactionSync(action);
    };
    return {
      batch,
      transactionSync,
      getBinaryFast: (key) => store.getBinaryFast(key),
      put: (key, value) => store.put(key, value),
      remove: (key) => store.remove(key),
      putSync: (key, value) => store.putSync(key, value),
      removeSync: (key) => store.removeSync(key),
      getRange: (options) => store.getRange(options),
      getStats: () => store.getStats(),
      resetReadTxn: () => store.resetReadTxn(),
      close: () => store.close(),
    };
  }

  /** The power fails: what is under way never ends. */
  async crash(): Promise<void> {
    this.stop();
    this.disk.crash();
    await this.store?.close();
  }

  stop(): void {
    this.isRunning = false;
  }

  private countTransaction(): void {
    if (this.transactionsLeft-- <= 0) throw new PowerCut('power cut');
  }

  private async pass(): Promise<void> {
    for (let turns = this.random.below(COMMIT_TURNS_MAX + 1); turns > 0 && this.isRunning; turns--) await turn();
  }
}
