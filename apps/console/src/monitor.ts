import { setMaxListeners } from 'node:events';

import type { ControlClient } from '@daos/control';

import { Activity } from './activity.js';
import { queryHealth } from './health.js';
import type { HostReport, Reports } from './reports.js';
import { querySpace } from './space.js';

/** Just below the intervals at which the page polls. */
const MAX_AGE_MS = { health: 1_500, space: 4_000, activity: 1_500, host: 4_000 };
/** So that the charts have a history when a page is opened. */
const SAMPLE_MS = 10_000;

export type HostQuery = () => Promise<HostReport>;

const NO_HOST: HostQuery = () => Promise.resolve({ disks: [], problems: [] });

/** A query whose result all callers share while it is in progress and for `maxAgeMs` after it. */
class SharedQuery<T> {
  private result: Promise<T> | undefined;
  private expiresMs = 0;
  /** One for each query: a signal retains memory for every signal that was derived from it. */
  private controller: AbortController | undefined;

  constructor(
    private readonly maxAgeMs: number,
    private readonly query: (signal: AbortSignal) => Promise<T>,
  ) {}

  get(): Promise<T> {
    if (this.result && performance.now() < this.expiresMs) return this.result;
    this.expiresMs = Infinity;
    this.controller = new AbortController();
    // every RPC in flight listens
    setMaxListeners(0, this.controller.signal);
    this.result = this.query(this.controller.signal).finally(() => (this.expiresMs = performance.now() + this.maxAgeMs));
    return this.result;
  }

  cancel(): void {
    this.controller?.abort(new Error('the console is closing'));
  }
}

/**
 * Queries the system when a page asks, and samples the I/O rates in between. The load does not grow with the number of pages. The reports
 * are separate so that a rank that stalls one of them does not delay the others.
 */
export class Monitor {
  private readonly queries: { readonly [Name in keyof Reports]: SharedQuery<Reports[Name]> };
  private readonly sampler: NodeJS.Timeout;

  constructor(client: ControlClient, queryHost: HostQuery = NO_HOST) {
    const activity = new Activity(client);
    const health = new SharedQuery(MAX_AGE_MS.health, async (signal) => {
      const report = await queryHealth(client, signal);
      activity.follow(report.ranks);
      return report;
    });
    this.queries = {
      health,
      space: new SharedQuery(MAX_AGE_MS.space, async (signal) => querySpace(client, await health.get(), signal)),
      activity: new SharedQuery(MAX_AGE_MS.activity, (signal) => activity.query(signal)),
      host: new SharedQuery(MAX_AGE_MS.host, queryHost),
    };
    const sample = async (): Promise<unknown> => {
      await activity.discover();
      return this.queries.activity.get();
    };
    // A failure leaves a gap in the charts.
    this.sampler = setInterval(() => void sample().catch(() => undefined), SAMPLE_MS).unref();
  }

  /** Undefined when there is no report of this name. */
  report(name: string): Promise<Reports[keyof Reports]> | undefined {
    return Object.hasOwn(this.queries, name) ? this.queries[name as keyof Reports].get() : undefined;
  }

  close(): void {
    clearInterval(this.sampler);
    for (const query of Object.values(this.queries)) query.cancel();
  }
}
