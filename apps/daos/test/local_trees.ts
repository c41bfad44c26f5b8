import {
  chmodSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { randomBytes } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execFileSync } from 'node:child_process';

/** An empty folder for one test. */
export function makeScratch(): string {
  return mkdtempSync(join(tmpdir(), 'daos-copy-'));
}

/** Removes it, also when the test has closed folders in it. */
export function removeScratch(dir: string): void {
  execFileSync('chmod', ['-R', 'u+rwx', dir]);
  rmSync(dir, { recursive: true });
}

/** Names, kinds, modes, targets and contents of a tree, as one comparable list. */
export function describeTree(path: string, at = '.'): string[] {
  const lines: string[] = [];
  for (const name of readdirSync(path).sort()) {
    const child = join(path, name);
    const found = lstatSync(child);
    const kind = found.isDirectory()
      ? 'd'
      : found.isSymbolicLink()
        ? `l ${readlinkSync(child)}`
        : `f ${readFileSync(child).toString('base64').slice(0, 64)} ${found.size}`;
    lines.push(`${at}/${name} ${found.isSymbolicLink() ? '' : (found.mode & 0o7777).toString(8)} ${kind}`);
    if (found.isDirectory()) lines.push(...describeTree(child, `${at}/${name}`));
  }
  return lines;
}

/** Makes `src` in `dir`: 4 folders, 305 files of many sizes, and 2 links. */
export function makeTree(dir: string): void {
  mkdirSync(join(dir, 'src', 'a', 'deep', 'er'), { recursive: true });
  writeFileSync(join(dir, 'src', 'empty'), '');
  writeFileSync(join(dir, 'src', 'a', 'small'), 'hello', { mode: 0o640 });
  writeFileSync(join(dir, 'src', 'a', 'edge'), randomBytes(256 * 1024));
  writeFileSync(join(dir, 'src', 'a', 'over'), randomBytes(256 * 1024 + 1));
  writeFileSync(join(dir, 'src', 'a', 'deep', 'large'), randomBytes(9 * 1024 * 1024 + 7));
  symlinkSync('../a/small', join(dir, 'src', 'a', 'deep', 'link'));
  symlinkSync('nowhere', join(dir, 'src', 'dangling'));
  for (let i = 0; i < 300; i++) writeFileSync(join(dir, 'src', 'a', 'deep', 'er', `f${i}`), String(i));
  chmodSync(join(dir, 'src', 'a', 'small'), 0o444);
  chmodSync(join(dir, 'src', 'a', 'deep'), 0o750);
}
