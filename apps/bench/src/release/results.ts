import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const PART_NAMES = ['default', 'async', 'cephfs', 'objects', 's3', 's3-disks', 'aggregation'] as const;
export type PartName = (typeof PART_NAMES)[number];

/** One figure of one system in one round. Round 0 has new processes. */
export interface Sample {
  readonly id: string;
  readonly name: string;
  readonly system: string;
  readonly round: number;
  /** Each starts new systems. Default: 0. */
  readonly repeat?: number;
  readonly value: number;
}

export interface PartResult {
  readonly version: string;
  readonly commit: string;
  readonly host: string;
  /** The peer's name and version, if the part has one. */
  readonly peer: string;
  /** The options that affect this part. */
  readonly settings: string;
  /** Default: 1. */
  readonly repeats?: number;
  /** The highest CPU use of the host just before a repeat of the part. */
  readonly busyCores: number;
  readonly seconds: number;
  readonly samples: readonly Sample[];
}

export type Results = Partial<Record<PartName, PartResult>>;

export function saveResult(directory: string, part: PartName, result: PartResult): void {
  const path = join(directory, `${part}.json`);
  mkdirSync(directory, { recursive: true });
  writeFileSync(`${path}.new`, JSON.stringify(result));
  renameSync(`${path}.new`, path);
}

/** Throws if the saved parts do not belong on one page. */
export function loadResults(directory: string): Results {
  const results: Results = {};
  for (const part of PART_NAMES) {
    const path = join(directory, `${part}.json`);
    if (existsSync(path)) results[part] = readResult(path);
  }
  const checkSame = (parts: readonly PartName[], field: 'version' | 'host' | 'settings'): void => {
    const saved = parts.filter((part) => results[part]);
    if (new Set(saved.map((part) => results[part]?.[field])).size <= 1) return;
    const list = saved.map((part) => `${part}: ${results[part]?.[field]}`).join('; ');
    throw new Error(`the parts in ${directory} differ in their ${field} (${list}); measure them again, or delete their files`);
  };
  checkSame(PART_NAMES, 'version');
  checkSame(PART_NAMES, 'host');
  checkSame(['default', 'async', 'cephfs'], 'settings');
  return results;
}

function readResult(path: string): PartResult {
  try {
    const result = JSON.parse(readFileSync(path, 'utf8')) as PartResult;
    if (!result.samples.every(({ value }) => Number.isFinite(value))) throw new Error('a sample is not a number');
    return result;
  } catch (cause) {
    throw new Error(`${path} is not a result of release_perf; measure that part again`, { cause });
  }
}
