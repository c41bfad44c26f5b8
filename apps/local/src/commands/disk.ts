import { resolve } from 'node:path';

import { pause } from '@daos/common';

import type { ChangeProgress, ChangeRequest } from '../disks/change_request.js';
import { hasDisks } from '../disks/record.js';
import { FolderLock } from '../folder_lock.js';
import { runningSystem, socketDirOf, type DirFlags } from './manage.js';
import { printStep } from './service.js';

const POLL_MS = 250;
const PROGRESS_MS = 2_000;
const REPLY_TIMEOUT_MS = 60_000;

/** `daos_local disk replace`. */
export function runDiskReplace(old: string, successor: string | undefined, { dir }: DirFlags): Promise<void> {
  return follow(dir, { op: 'replace', old: diskPath(old), path: successor === undefined ? undefined : diskPath(successor) });
}

/** `daos_local disk add`. */
export function runDiskAdd(path: string, { dir }: DirFlags): Promise<void> {
  return follow(dir, { op: 'add', path: diskPath(path) });
}

function diskPath(text: string): string {
  if (text === '') throw new Error('the path of a disk is empty: name its directory');
  return resolve(text);
}

async function follow(dir: string, change: ChangeRequest): Promise<void> {
  const { folder } = await runningSystem(dir);
  if (!hasDisks(folder.dir))
    throw new Error(`the system in ${folder.dir} was created without --disk: start one with disks, and copy the containers to it`);
  const socketDir = socketDirOf(folder);
  const shown = { steps: 0, progress: '', atMs: performance.now() };
  for (let request = change; ; request = { op: 'progress' }) {
    const reply = await FolderLock.ask(socketDir, JSON.stringify(request), REPLY_TIMEOUT_MS);
    if (!reply) throw new Error(`the system in ${folder.dir} has stopped or does not respond: start it, and run the command again`);
    const { steps, progress, isDone, error } = JSON.parse(reply) as ChangeProgress;
    for (const step of steps.slice(shown.steps)) if (step !== shown.progress) printStep(step);
    shown.steps = steps.length;
    if (error !== undefined) throw new Error(error);
    if (isDone) return;
    if (progress !== '' && progress !== shown.progress && performance.now() - shown.atMs >= PROGRESS_MS) {
      printStep(progress);
      Object.assign(shown, { progress, atMs: performance.now() });
    }
    await pause(POLL_MS);
  }
}
