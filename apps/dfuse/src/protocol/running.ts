import { IntMap } from '@daos/gurt';

import type { Request } from './request.js';

/** The requests whose handlers have not ended. */
export class Running {
  private readonly requests = new IntMap<Request>();
  private lastNumber = 0;
  private waiters: { readonly left: Set<Request>; readonly resolve: () => void }[] = [];

  add(request: Request): void {
    // one that waits for a lock may outlast all other numbers
    do this.lastNumber = (this.lastNumber + 1) | 0;
    while (this.requests.get(this.lastNumber));
    request.number = this.lastNumber;
    this.requests.set(request.number, request);
  }

  delete(request: Request): void {
    this.requests.delete(request.number);
    if (this.waiters.length === 0) return;
    for (const { left, resolve } of this.waiters) if (left.delete(request) && left.size === 0) resolve();
    this.waiters = this.waiters.filter(({ left }) => left.size > 0);
  }

  all(): Request[] {
    return this.requests.values();
  }

  /** Resolves when these running requests have ended. */
  async ended(requests = this.all()): Promise<void> {
    if (requests.length > 0) await new Promise<void>((resolve) => this.waiters.push({ left: new Set(requests), resolve }));
  }
}
