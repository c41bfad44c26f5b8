// How `daos_local disk` has the running system change a disk, over the socket of its lock.
import { errorMessage } from '@daos/gurt';
import { z } from 'zod';

import { DiskChanges } from './changes.js';
import type { DiskServers } from './disk_servers.js';
import { parseJson } from './label.js';

const requestSchema = z.discriminatedUnion('op', [
  z.object({ op: z.literal('replace'), old: z.string(), path: z.string().optional() }),
  z.object({ op: z.literal('add'), path: z.string() }),
  z.object({ op: z.literal('progress') }),
]);

export type ChangeRequest = z.infer<typeof requestSchema>;

/** The reply to every request. */
export interface ChangeProgress {
  /** The new disk. */
  readonly path: string;
  readonly steps: string[];
  /** Of the last step. */
  progress: string;
  isDone: boolean;
  error?: string;
}

export function parseChangeRequest(text: string): ChangeRequest | undefined {
  return requestSchema.safeParse(parseJson(text)).data;
}

/** Runs one change at a time, whether or not its command still waits. */
export class ChangeRunner {
  /** Never rejects. */
  ended: Promise<void> = Promise.resolve();
  private last: ChangeProgress | undefined;

  constructor(private readonly servers: DiskServers) {}

  handle(request: ChangeRequest): ChangeProgress {
    const { last } = this;
    if (request.op === 'progress') return last ?? refusal('the system was restarted: run the command again');
    const path = request.op === 'add' ? request.path : (request.path ?? request.old);
    if (last && !last.isDone)
      return last.path === path ? last : refusal(`${last.path} is still being filled: try again when it is in service`);
    return this.begin(path, (changes) => (request.op === 'add' ? changes.add(path) : changes.replace(request.old, request.path)));
  }

  begin(path: string, change: (changes: DiskChanges) => Promise<void>): ChangeProgress {
    const { host, signal } = this.servers;
    const state: ChangeProgress = { path, steps: [], progress: '', isDone: false };
    const tell = (step: string): void => {
      state.steps.push(...[state.progress, step].filter(Boolean));
      state.progress = '';
      host.onStep(step);
    };
    this.ended = change(new DiskChanges(this.servers, tell, (text) => (state.progress = text)))
      .catch((error: unknown) => {
        state.error = errorMessage(error);
        if (!signal.aborted && state.steps.length > 0) host.onStep(`WARNING: ${path} was not put in service: ${state.error}`);
      })
      .finally(() => (state.isDone = true));
    return (this.last = state);
  }
}

export function refusal(error: string): ChangeProgress {
  return { path: '', steps: [], progress: '', isDone: true, error };
}
