// The options of the last start, so that a printed command serves the same mount and gateway.
import { join } from 'node:path';

import { isNoRoom } from '@daos/common';
import { shellWord } from '@daos/gurt/internal';

import { readState, writeState } from './state_file.js';

/** By directory: those of a start in this process, which may yet fail. */
const current = new Map<string, readonly string[]>();

export function useStartOptions(dir: string, options: readonly string[]): void {
  current.set(dir, options);
}

/** After a start has succeeded. */
export function keepStartOptions(dir: string): Promise<void> {
  return writeState(
    pathOf(dir),
    optionsOf(dir)
      .map((word) => `${word}\0`)
      .join(''),
    0o644,
  ).catch((error: unknown) => {
    if (!isNoRoom(error)) throw error;
  });
}

export function startCommand(dir: string, more: readonly string[] = []): string {
  return ['daos_local', 'start', ...['--dir', dir, ...optionsOf(dir), ...more].map(quoted)].join(' ');
}

function quoted(word: string): string {
  const [option = ''] = /^--[\w-]+=/.exec(word) ?? [];
  return option + shellWord(word.slice(option.length));
}

function optionsOf(dir: string): readonly string[] {
  return current.get(dir) ?? readState(pathOf(dir)).split('\0').slice(0, -1);
}

function pathOf(dir: string): string {
  return join(dir, 'start_options');
}
