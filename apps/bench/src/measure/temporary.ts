import { mkdtemp, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';

import { LocalSystem, type LocalSystemOptions } from '@daos/local-app';

/** Provides a new subdirectory of `parent`, and removes it afterwards. */
export async function inTemporaryDirectory<T>(parent: string, work: (directory: string) => Promise<T>): Promise<T> {
  const directory = await mkdtemp(join(resolve(parent), 'bench-'));
  try {
    return await work(directory);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Runs a system for the duration of `work`. Its storage stays. */
export async function withSystem<T>(options: LocalSystemOptions, work: (system: LocalSystem) => T | Promise<T>): Promise<T> {
  const system = new LocalSystem(options);
  await system.start();
  try {
    return await work(system);
  } finally {
    await system.stop();
  }
}

/** Runs a new system in a temporary directory, which `work` may use for its own files. */
export function withTemporarySystem<T>(
  parent: string,
  options: Omit<LocalSystemOptions, 'dir'>,
  work: (system: LocalSystem, directory: string) => T | Promise<T>,
): Promise<T> {
  return inTemporaryDirectory(parent, (directory) =>
    withSystem({ ...options, dir: join(directory, 'system') }, (system) => work(system, directory)),
  );
}
