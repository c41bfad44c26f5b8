import { isDaosError, objectIdToString, type Uuid } from '@daos/common';
import { RateLimit, errorMessage, getLogger } from '@daos/gurt';
import type { ScrubPlace, ScrubSource, Scrubber } from '@daos/vos';

/** Readers can meet a value that cannot be repaired again and again. */
const SAME_DKEY_INTERVAL_MS = 5000;
/** Further reports are dropped: the next read or scrubber pass finds the corruption again. */
const QUEUE_MAX = 4096;

const log = getLogger('csum');

interface Suspect {
  readonly container: Uuid;
  readonly place: ScrubPlace;
}

/** Has the scrubber inspect the dkeys in which reads have met checksum errors, one at a time. */
export class ReadRepair {
  private readonly queue: Suspect[] = [];
  private readonly recent = new RateLimit(SAME_DKEY_INTERVAL_MS);
  private current: { readonly container: Uuid; readonly done: Promise<void> } | undefined;

  constructor(
    private readonly source: Pick<ScrubSource, 'openContainer' | 'isStopping'>,
    private readonly scrubber: Pick<Scrubber, 'inspect'>,
    private readonly isDeparting: (container: Uuid) => boolean,
  ) {}

  /** The stored values are verified before anything is reported, because the read's data may have been corrupted in transit. */
  request(container: Uuid, place: ScrubPlace): void {
    if (this.queue.length >= QUEUE_MAX) return;
    const dkey = Buffer.from(place.dkey);
    this.recent.run(`${container}/${objectIdToString(place.oid.oid)}.${place.oid.shard}/${dkey.toString('latin1')}`, () => {
      this.queue.push({ container, place: { ...place, dkey } });
      this.next();
    });
  }

  /** Resolves when a departing container, or any container of a stopping pool, is no longer open here. */
  async released(container = this.current?.container): Promise<void> {
    if (this.current?.container === container) await this.current?.done;
  }

  private next(): void {
    const suspect = this.current ? undefined : this.queue.shift();
    if (!suspect) return;
    const done = this.inspect(suspect)
      .catch((error: unknown) => {
        // a corrupt index has its own report and repair
        if (!isDaosError(error, 'CSUM', 'SHUTDOWN'))
          log.warn(`cannot verify data of container ${suspect.container}: ${errorMessage(error)}`);
      })
      .finally(() => {
        this.current = undefined;
        this.next();
      });
    this.current = { container: suspect.container, done };
  }

  private async inspect({ container, place }: Suspect): Promise<void> {
    if (this.source.isStopping() || this.isDeparting(container)) return;
    const open = await this.source.openContainer(container);
    if (open) await this.scrubber.inspect(open, place).finally(() => open.close());
  }
}
