import type { Container } from '@daos/client';

import type { SpaceInfo } from '../protocol/reply.js';

const KEPT_MS = 1000;

/** The space of a container's pool. Asking for it involves every target, so the result is kept for a second. */
export class Space {
  private last: { readonly info: Promise<SpaceInfo>; readonly askedMs: number } | undefined;

  constructor(private readonly container: Container) {}

  get(ageMsMax = KEPT_MS): Promise<SpaceInfo> {
    const nowMs = performance.now();
    if (!this.last || nowMs - this.last.askedMs >= ageMsMax) this.last = { info: this.container.poolSpace(), askedMs: nowMs };
    return this.last.info;
  }
}
