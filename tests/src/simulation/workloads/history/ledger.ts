import { InvariantError } from '@daos/simulation';

import { CLIENTS } from '../../faults.js';
import { stampOf } from '../workload.js';

/** A stripe of the erasure-coded class. A write is atomic within a chunk. */
export const CHUNK_BYTES = 8192;
const CHUNKS = 2;
export const FILE_BYTES = CHUNKS * CHUNK_BYTES;
export const ABSENT = -2;
export const NAMES = CLIENTS.flatMap((client) => [`${client}.a`, `${client}.b`]);

/** For each chunk of a file its stamp, 0 if it is not written, or `ABSENT`. */
export type Content = readonly number[];
export type Tree = ReadonlyMap<string, Content>;

export interface Change {
  readonly what: string;
  readonly files: Tree;
  readonly startMs: number;
  /** When the call returned. The change may still be buffered, but has to take effect before any that starts later, or never. */
  acceptedMs: number;
  /** When it was reported as stored. */
  storedMs: number;
}

export interface Observation {
  readonly what: string;
  readonly files: Tree;
  readonly startMs: number;
  readonly endMs: number;
  /** The last state before a rollback. What was accepted before and is missing here was dropped, and must never be reported as stored. */
  readonly endsGeneration?: boolean;
}

export function uniform(value: number): Content {
  return Array.from({ length: CHUNKS }, () => value);
}

export function contentOf(bytes: Buffer | undefined): Content {
  return uniform(ABSENT).map((absent, i) => (bytes ? stampOf(bytes.subarray(i * CHUNK_BYTES, (i + 1) * CHUNK_BYTES)) : absent));
}

/** What was done to the files of one container, and what was seen of them. A rollback or an increment is one change of all files. */
export class Ledger {
  private readonly changes: Change[] = [];
  private readonly observations: Observation[] = [];

  constructor(
    readonly label: string,
    private readonly log: (text: string) => void,
  ) {
    const files = new Map(NAMES.map((name) => [name, uniform(ABSENT)]));
    this.changes.push({ what: 'the empty container', files, startMs: 0, acceptedMs: 0, storedMs: 0 });
  }

  /** The caller sets its other times as it proceeds. */
  change(what: string, files: Tree, startMs: number): Change {
    const change = { what, files, startMs, acceptedMs: Infinity, storedMs: Infinity };
    this.changes.push(change);
    this.log(`${this.label}: ${what} sets ${textOf(files)}`);
    return change;
  }

  observe(observation: Observation): void {
    this.observations.push(observation);
    this.log(`${this.label}: ${observation.what} has ${textOf(observation.files)}`);
  }

  /** Every chunk that was seen is that of a change which no stored one had replaced by then. */
  verify(): void {
    for (const seen of this.observations) {
      for (const [name, content] of seen.files) {
        const possible = this.visibleTo(seen, name);
        if (content.every((value, i) => possible.some(({ files }) => files.get(name)?.[i] === value))) continue;
        const right = possible.map(({ what, files, startMs }) => `${files.get(name)?.join()} (${what} at ${Math.floor(startMs)} ms)`);
        const subject = `${this.label}: ${seen.what} at ${Math.floor(seen.startMs)} ms`;
        throw new InvariantError(`${subject} has ${name} = ${content.join()} instead of ${right.join(' or ')}`);
      }
    }
  }

  private visibleTo(seen: Observation, name: string): Change[] {
    const begun = this.changes.filter(({ files, startMs }) => files.has(name) && startMs <= seen.endMs);
    const stored = begun.filter(
      ({ acceptedMs, storedMs }) => (seen.endsGeneration && storedMs < Infinity ? acceptedMs : storedMs) < seen.startMs,
    );
    const replacedBeforeMs = Math.max(...stored.map(({ startMs }) => startMs));
    return begun.filter(({ acceptedMs }) => acceptedMs >= replacedBeforeMs);
  }
}

export function textOf(files: Tree): string {
  return [...files].map(([name, content]) => `${name} = ${content.join()}`).join('; ');
}
