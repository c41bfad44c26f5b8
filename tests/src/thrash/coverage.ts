import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';

import { replaceFile } from '@daos/gurt';
import { z } from 'zod';

/** How often two operations have run at the same time. */
export class Coverage {
  private readonly running: string[] = [];

  constructor(private readonly counts = new Map<string, number>()) {}

  static read(path: string): Coverage {
    if (!existsSync(path)) return new Coverage();
    try {
      return new Coverage(new Map(Object.entries(z.record(z.string(), z.number()).parse(JSON.parse(readFileSync(path, 'utf8'))))));
    } catch (cause) {
      throw new Error(`${path} does not hold counts of pairs: delete it, or choose another --dir`, { cause });
    }
  }

  get pairCount(): number {
    return this.counts.size;
  }

  countOf(a: string, b: string): number {
    return this.counts.get(pairOf(a, b)) ?? 0;
  }

  async during(operation: string, work: () => Promise<void>): Promise<void> {
    for (const other of this.running)
      if (other !== operation) this.counts.set(pairOf(operation, other), this.countOf(operation, other) + 1);
    this.running.push(operation);
    try {
      await work();
    } finally {
      this.running.splice(this.running.indexOf(operation), 1);
    }
  }

  add(other: Coverage): this {
    for (const [pair, count] of other.counts) this.counts.set(pair, (this.counts.get(pair) ?? 0) + count);
    return this;
  }

  async write(path: string): Promise<void> {
    mkdirSync(dirname(path), { recursive: true });
    await replaceFile(path, JSON.stringify(Object.fromEntries([...this.counts].sort()), null, 1));
  }
}

function pairOf(a: string, b: string): string {
  return [a, b].sort().join(' + ');
}
