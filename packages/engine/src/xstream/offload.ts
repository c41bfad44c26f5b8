import { MessageChannel, type MessagePort } from 'node:worker_threads';

import { DaosError } from '@daos/common';

import { mapViews } from '../compact.js';
import { StagingMemory } from '../staging_memory.js';
import { ThreadLink } from './thread_link.js';
import type { EngineModule, OffloadJob } from '../types.js';

/** Jobs that one helper has from one xstream; when all have so many, the xstream works itself. */
const PENDING_MAX = 16;
/** As in DAOS: more would be idle. */
const HELPERS_PER_TARGET_MAX = 2;

/** Jobs of all modules by name. DER_EXIST when two have one name. */
export function offloadJobs(modules: readonly EngineModule[]): ReadonlyMap<string, OffloadJob> {
  const jobs = new Map<string, OffloadJob>();
  for (const [name, job] of modules.flatMap(({ offload }) => Object.entries(offload ?? {}))) {
    if (jobs.has(name)) throw new DaosError('EXIST', `two modules have a job "${name}"`);
    jobs.set(name, job);
  }
  return jobs;
}

/** How many helper threads an engine gets. */
export function helperCountOf(asked: number, targetCount: number): number {
  return Math.min(asked, targetCount * HELPERS_PER_TARGET_MAX);
}

/** Lines between xstreams and helpers: `xstreams[x][h]` and `helpers[h][x]` are the two ends of one. */
export interface HelperLines {
  readonly xstreams: readonly (readonly MessagePort[])[];
  readonly helpers: readonly (readonly MessagePort[])[];
}

/** A line of each xstream to each helper, so that no third thread can hold a job up. */
export function helperLines(xstreamCount: number, helperCount: number): HelperLines {
  const channels = Array.from({ length: xstreamCount }, () => Array.from({ length: helperCount }, () => new MessageChannel()));
  return {
    xstreams: channels.map((row) => row.map(({ port1 }) => port1)),
    helpers: Array.from({ length: helperCount }, (_, helper) => channels.map((row) => (row[helper] as MessageChannel).port2)),
  };
}

/** Hands work of one xstream to helper threads. */
export class Offload {
  private readonly helpers: readonly ThreadLink[];
  private readonly staging = new StagingMemory();

  /** `ports`: this xstream's ends; none: it does everything itself. */
  constructor(
    private readonly jobs: ReadonlyMap<string, OffloadJob>,
    private readonly ports: readonly MessagePort[],
    private readonly xstream: number,
  ) {
    this.helpers = ports.map((port) => new ThreadLink(port, refuse));
  }

  /** Runs a job on the helper that has least to do for this xstream. DER_UNREG when there is none of that name. */
  async run(name: string, args: unknown): Promise<unknown> {
    const job = this.jobs.get(name);
    if (!job) throw new DaosError('UNREG', `no module has a job "${name}"`);
    const helper = this.idlest();
    if (!helper) return job(args as never);
    const staged = this.staging.copy(args);
    const result = await helper.call(0, name, staged.value);
    // after a failure the helper may still look at them, and a result may be a part of them
    if (!hasSharedMemory(result)) this.staging.release(staged);
    return result;
  }

  close(): void {
    for (const helper of this.helpers) helper.close(new DaosError('SHUTDOWN', 'the helper threads are stopping'));
    for (const port of this.ports) port.close();
  }

  private idlest(): ThreadLink | undefined {
    const { helpers, xstream } = this;
    let found: ThreadLink | undefined;
    // xstreams begin with different helpers
    for (let i = 0; i < helpers.length; i++) {
      const helper = helpers[(xstream + i) % helpers.length] as ThreadLink;
      if (helper.pendingCount < (found?.pendingCount ?? PENDING_MAX)) found = helper;
    }
    return found;
  }
}

function hasSharedMemory(value: unknown): boolean {
  let found = false;
  mapViews(value, (view) => {
    found ||= view.buffer instanceof SharedArrayBuffer;
    return view;
  });
  return found;
}

function refuse(): Promise<never> {
  return Promise.reject(new DaosError('NO_PERM', 'a helper thread cannot issue requests'));
}
