import { randomBytes } from 'node:crypto';
import { closeSync, fchmodSync, openSync, readSync, readdirSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

import { METRICS_FILE_BYTES, newMetricsFile, readMetricsFile } from '@daos/client/telemetry';
import { DaosError } from '@daos/common';
import { identifyProcess, processState, type MetricSnapshot } from '@daos/gurt';
import type { PeerCredentials } from '@daos/native';

import { OWNER_FILE } from './memory_dir.js';

const FILE_MODE = 0o666;
const SECRET_BYTES = 16;
/** Threads of one user that have metrics at a time, so that nobody can take all memory. */
const FILES_PER_USER_MAX = 512;

/** A thread of a process of this host, as the kernel tells it: process ids are used again, so the start belongs to it. */
interface ClientThread {
  readonly uid: number;
  readonly pid: number;
  /** In ticks since the host started. */
  readonly startedAt: number;
  readonly thread: number;
}

interface ClientFile extends ClientThread {
  readonly name: string;
  /** When the process was found to have ended, in ms; absent while it runs. */
  endedAtMs?: number;
}

/** What a thread has counted. */
export interface CountedThread {
  readonly pid: number;
  readonly thread: number;
  readonly jobId: string;
  readonly metrics: readonly MetricSnapshot[];
}

/**
 * The files in which this host's clients keep their metrics, one for each thread. They belong to the agent; a client may
 * write the one whose name it was told, which nobody can guess. They outlive clients and agents, not the host.
 */
export class ClientFiles {
  private readonly files = new Set<ClientFile>();

  /** Takes over what is in the folder. Throws the system's error. */
  constructor(private readonly dir: string) {
    for (const name of readdirSync(dir)) {
      if (name === OWNER_FILE) continue;
      const [uid = 0, pid = 0, startedAt = 0, thread = 0] = name.split('.', 4).map(Number);
      this.files.add({ uid, pid, startedAt, thread, name });
    }
  }

  /**
   * Path of a new file for a client's thread, in place of one that it has. When its user has too many, those of ended
   * processes go early; DER_AGAIN when there are none.
   */
  create({ uid, pid }: PeerCredentials, thread: number, jobId: string): string {
    const process = identifyProcess(pid);
    if (!process) throw new DaosError('NONEXIST', `process ${pid} has exited`);
    const startedAt = Number(process.startTicks);
    for (const file of this.files) {
      // two files with the same labels would spoil the metrics of all
      if (file.pid === pid && (file.startedAt !== startedAt || file.thread === thread)) this.delete(file);
    }
    const ofUser = (): ClientFile[] => [...this.files].filter((file) => file.uid === uid);
    if (ofUser().length >= FILES_PER_USER_MAX) for (const file of ofUser()) if (hasEnded(file)) this.delete(file);
    if (ofUser().length >= FILES_PER_USER_MAX) {
      throw new DaosError('AGAIN', `user ${uid} has reached the limit of ${FILES_PER_USER_MAX} threads with metrics`);
    }
    const name = [uid, pid, startedAt, thread, randomBytes(SECRET_BYTES).toString('hex')].join('.');
    const path = join(this.dir, name);
    const fd = openSync(path, 'wx', FILE_MODE);
    this.files.add({ uid, pid, startedAt, thread, name });
    try {
      fchmodSync(fd, FILE_MODE); // whatever the umask is
      writeSync(fd, newMetricsFile(jobId));
    } finally {
      closeSync(fd);
    }
    return path;
  }

  /** What all have counted. A file that its client has spoilt is left out. */
  read(): CountedThread[] {
    return [...this.files].flatMap(({ name, pid, thread }) => {
      try {
        return { pid, thread, ...readMetricsFile(contentOf(join(this.dir, name))) };
      } catch {
        return [];
      }
    });
  }

  /** Deletes those of processes that ended `retainMs` ago or more, as far as the agent knows. */
  prune(retainMs: number, nowMs = performance.now()): void {
    for (const file of this.files) {
      if (!hasEnded(file)) continue;
      file.endedAtMs ??= nowMs;
      if (nowMs - file.endedAtMs >= retainMs) this.delete(file);
    }
  }

  private delete(file: ClientFile): void {
    this.files.delete(file);
    rmSync(join(this.dir, file.name), { force: true });
  }
}

/** No more than a file may have, whatever its client made of it. */
function contentOf(path: string): ArrayBuffer {
  const bytes = new Uint8Array(METRICS_FILE_BYTES);
  const fd = openSync(path, 'r');
  try {
    readSync(fd, bytes);
  } finally {
    closeSync(fd);
  }
  return bytes.buffer;
}

function hasEnded({ pid, startedAt }: ClientThread): boolean {
  return processState({ pid, startTicks: String(startedAt) }) === 'ended';
}
