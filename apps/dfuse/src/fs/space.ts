import type { Container } from '@daos/client';

import type { SpaceInfo } from '../protocol/reply.js';

const KEPT_MS = 1000;

/** The space that a container's quota or pool leaves. Asking for it involves every target, so the result is kept for a second. */
export class Space {
  private last: { readonly info: Promise<SpaceInfo>; readonly askedMs: number } | undefined;

  constructor(private readonly container: Container) {}

  get(ageMsMax = KEPT_MS): Promise<SpaceInfo> {
    const nowMs = performance.now();
    if (!this.last || nowMs - this.last.askedMs >= ageMsMax) this.last = { info: this.container.space(), askedMs: nowMs };
    return this.last.info;
  }
}
