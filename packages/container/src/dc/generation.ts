import { setMaxListeners } from 'node:events';

import { DaosError, type Epoch } from '@daos/common';

import type { ContGeneration } from '../types.js';

/** `isSystemRestored`: the records of sessions and locks have gone back too, which a rollback of one container leaves alone. */
export type GenerationListener = (change: { readonly isSystemRestored: boolean }) => void;

/** Where a client that reconnects learns that its container was rolled back or restored. */
export class Generation {
  private readonly listeners = new Set<GenerationListener>();
  private controller = newController();

  constructor(
    private readonly subject: string,
    private known: ContGeneration = { id: 0n, restoredAt: 0n },
  ) {}

  /** Compare it for equality only. */
  get id(): Epoch {
    return this.known.id;
  }

  /** Aborted when the present generation ends. */
  get signal(): AbortSignal {
    return this.controller.signal;
  }

  /** The listener is called before any request is sent in a new generation, and must not throw. Returns how to remove it. */
  onChange(listener: GenerationListener): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** DER_STALE unless `id` is still the one at which a modification was decided. */
  check(id: Epoch | undefined): void {
    if (id === this.id) return;
    throw new DaosError(
      'STALE',
      `${this.subject} was rolled back or restored, which has discarded this change; repeat it if it still applies`,
    );
  }

  /** @internal In the turn in which the handle is replaced. */
  reopened(found: ContGeneration): void {
    const { known, controller } = this;
    if (found.id === known.id) return;
    [this.known, this.controller] = [found, newController()];
    controller.abort();
    for (const listener of this.listeners) listener({ isSystemRestored: found.restoredAt !== known.restoredAt || found.id < known.id });
  }
}

function newController(): AbortController {
  const controller = new AbortController();
  // Any number of calls may be waiting.
  setMaxListeners(0, controller.signal);
  return controller;
}
