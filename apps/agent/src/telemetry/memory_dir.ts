import { chmodSync, existsSync, lstatSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** Files of memory. Those of clients may not lie in the agent's own folder: a client that fills it stops other services, too. */
const MEMORY_DIR = '/dev/shm';
const NAME_PREFIX = 'daos_agent-';
/** Says which agent's folder it is: its runtime folder. */
export const OWNER_FILE = '.owner';
/** Others may enter the folder, but not list it. */
const DIR_MODE = 0o711;

/** The folder in memory of the agent with this runtime folder, as the one before left it, or a new one. */
export function obtainMemoryDir(runtimeDir: string): string {
  const [found] = foldersOf(runtimeDir);
  if (found !== undefined) return found;
  const dir = mkdtempSync(join(MEMORY_DIR, NAME_PREFIX));
  writeFileSync(join(dir, OWNER_FILE), resolve(runtimeDir));
  chmodSync(dir, DIR_MODE);
  return dir;
}

/** Frees what an agent with this runtime folder has left. */
export function removeMemoryDir(runtimeDir: string): void {
  for (const dir of foldersOf(runtimeDir)) rmSync(dir, { recursive: true, force: true });
}

function foldersOf(runtimeDir: string): string[] {
  if (!existsSync(MEMORY_DIR)) return [];
  const named = readdirSync(MEMORY_DIR).filter((name) => name.startsWith(NAME_PREFIX));
  return named
    .map((name) => join(MEMORY_DIR, name))
    .filter((dir) => {
      try {
        // anybody can make a folder of such a name
        const stat = lstatSync(dir);
        return (
          stat.isDirectory() && stat.uid === process.geteuid?.() && readFileSync(join(dir, OWNER_FILE), 'utf8') === resolve(runtimeDir)
        );
      } catch {
        return false;
      }
    });
}
