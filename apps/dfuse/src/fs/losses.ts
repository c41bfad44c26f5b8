import type { Loss } from '@daos/dfs/vfs';
import { getLogger } from '@daos/gurt';

const log = getLogger('dfuse');

/** The log has all. */
const LISTED_MAX = 100_000;

/** Discarded changes of one kind to one file. */
export interface ListedLoss extends Loss {
  readonly container: string;
  readonly time: string;
  count: number;
}

/** The buffered changes that a mount has discarded since it was started, in all its containers. */
export class Losses {
  count = 0;
  private readonly listed: ListedLoss[] = [];

  add(container: string, loss: Loss): void {
    this.count++;
    const last = this.listed.at(-1);
    if (last?.container === container && last.error === loss.error) {
      last.count++;
      return;
    }
    log.error(`a buffered change in container ${container} was discarded: ${loss.error}`);
    if (this.listed.length < LISTED_MAX) this.listed.push({ container, ...loss, time: new Date().toISOString(), count: 1 });
  }

  /** The entries from an index on that fit into so many bytes of JSON; at least one. */
  page(first: number, bytesMax: number): ListedLoss[] {
    const page: ListedLoss[] = [];
    for (let [i, left] = [first, bytesMax]; i < this.listed.length; i++) {
      const loss = this.listed[i] as ListedLoss;
      if ((left -= Buffer.byteLength(JSON.stringify(loss)) + 1) < 0 && page.length > 0) break;
      page.push(loss);
    }
    return page;
  }
}
