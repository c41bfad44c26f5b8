import { errorMessage } from '@daos/gurt';

import { toS3Error } from '../errors.js';
import { asciiJson } from '../observer.js';

/** Of the responses to probes: in how many buckets lifecycle rules cannot remove what has expired. */
export const LIFECYCLE_HEADER = 'x-daos-lifecycle-blocked';

/** Why lifecycle rules have left something that has expired. */
export type Obstacle = 'space' | 'permission' | 'error';

/** So many failures in a row mean that the store is unavailable, and each further key would wait for its own timeout. */
const FAILURES_IN_A_ROW_MAX = 8;

/** What one pass over a bucket could not remove. */
export class Backlog {
  readonly counts: Record<Obstacle, number> = { space: 0, permission: 0, error: 0 };
  private readonly texts = new Map<Obstacle, string>();
  private failuresInARow = 0;

  get isEmpty(): boolean {
    return this.texts.size === 0;
  }

  get isHopeless(): boolean {
    return this.failuresInARow >= FAILURES_IN_A_ROW_MAX;
  }

  /** Equal for two passes that have met the same kinds of obstacles. */
  get kinds(): string {
    return [...this.texts.keys()].sort().join();
  }

  /** `text` follows "the lifecycle rules of bucket NAME", and `$count` in it stands for the number of keys. The first of a kind is kept. */
  add(obstacle: Obstacle, text: string): void {
    this.counts[obstacle]++;
    if (!this.texts.has(obstacle)) this.texts.set(obstacle, text);
  }

  failed(key: string, error: unknown): void {
    const { code, message } = toS3Error(error);
    const isFull = code === 'InsufficientStorage' || code === 'QuotaExceeded';
    if (!isFull) this.failuresInARow++;
    const text = `cannot remove $count expired keys, such as ${asciiJson(key)}: ${isFull ? message : errorMessage(error)}`;
    this.add(isFull ? 'space' : 'error', text);
  }

  succeeded(): void {
    this.failuresInARow = 0;
  }

  lines(bucket: string): string[] {
    return [...this.texts].map(
      ([kind, text]) => `the lifecycle rules of bucket ${bucket} ${text.replace('$count', `${this.counts[kind]}`)}`,
    );
  }
}
