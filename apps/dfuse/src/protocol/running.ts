import { IntMap } from '@daos/gurt';

import type { Request } from './request.js';

/** The requests whose handlers have not ended. */
export class Running {
  private readonly requests = new IntMap<Request>();
  private lastNumber = 0;
  private readonly waiters: (() => void)[] = [];

  add(request: Request): void {
    // one that waits for a lock may outlast all other numbers
    do this.lastNumber = (this.lastNumber + 1) | 0;
    while (this.requests.get(this.lastNumber));
    request.number = this.lastNumber;
    this.requests.set(request.number, request);
  }

  delete({ number }: Request): void {
    this.requests.delete(number);
    if (this.waiters.length > 0 && this.requests.size === 0) for (const resolve of this.waiters.splice(0)) resolve();
  }

  all(): Request[] {
    return this.requests.values();
  }

  /** Resolves when there is none. */
  async ended(): Promise<void> {
    if (this.requests.size > 0) await new Promise<void>((resolve) => this.waiters.push(resolve));
  }
}
