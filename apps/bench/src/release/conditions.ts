import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, release, totalmem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { usageOf } from '../mount/usage.js';
import type { PartResult } from './results.js';

export const CHECKOUT = fileURLToPath(new URL('../../../../..', import.meta.url));
const LOAD_SAMPLE_MS = 500;
const COMMAND_TIMEOUT_MS = 120_000;

/** What is about to be measured, and where. Flushes the file system of `dir` first, so that no part pays for an earlier one. */
export async function conditionsOf(dir: string): Promise<Pick<PartResult, 'version' | 'commit' | 'host' | 'busyCores'>> {
  outputOf('sync', '--file-system', dir);
  const { version } = JSON.parse(readFileSync(join(CHECKOUT, 'package.json'), 'utf8')) as { version: string };
  const isModified = outputOf('git', 'status', '--porcelain', '--untracked-files=no', '--', ':!*.md') !== '';
  const host = [
    `${availableParallelism()} × ${cpus()[0]?.model ?? process.arch}`,
    `${Math.round(totalmem() / 2 ** 30)} GiB`,
    `Linux ${release().split('-')[0]}`,
    outputOf('df', '--output=fstype', dir).split('\n').at(-1),
    `Node.js ${process.versions.node}`,
  ].join(', ');
  const commit = `${outputOf('git', 'rev-parse', '--short=8', 'HEAD')}${isModified ? '-dirty' : ''}`;
  const { cpuSeconds, seconds } = await usageOf(() => sleep(LOAD_SAMPLE_MS), undefined);
  return { version, commit, host, busyCores: cpuSeconds / seconds };
}

export function versionOf(program: string): string {
  return /version (\S+)/.exec(outputOf(program, '--version'))?.[1] ?? 'of unknown version';
}

function outputOf(program: string, ...args: string[]): string {
  return execFileSync(program, args, { cwd: CHECKOUT, encoding: 'utf8', timeout: COMMAND_TIMEOUT_MS }).trim();
}
