import { constants } from 'node:fs';
import { open, statfs } from 'node:fs/promises';

import { diskError, isNoRoom } from '@daos/common';

import type { EngineInstance } from './instance.js';

const LOOK_MS = 2_000;
/** A leader that was told may forget, or another one may have taken over. */
const REPEAT_MS = 60_000;
/** Engines refuse updates while an index lacks as much for what frees space. */
const LEFT_BYTES_MIN = 4 * 1024 * 1024;
const PROBE_BYTES = 64 * 1024;
/** A file without a name, which Node.js has no constant for: it is gone when it is closed. */
const O_TMPFILE = 0o20200000;

/** An engine whose storage is looked at. */
export interface WatchedEngine {
  readonly rank: number | undefined;
  readonly isReady: boolean;
  readonly folders: readonly string[];
}

export interface StorageWatchHooks {
  /** Told at once, and again every minute as long as it is so. */
  full(rank: number, why: string): void;
  hasRoom(rank: number): void;
}

/** Tells when the file systems of engines are full, whoever fills them, and when there is room again. */
export class StorageWatch {
  private readonly toldAtMs = new Map<number, number>();
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly engines: () => readonly WatchedEngine[],
    private readonly hooks: StorageWatchHooks,
    private readonly lackAt = lackOfRoom,
  ) {}

  start(): void {
    this.timer = setTimeout(() => {
      void this.look().finally(() => {
        if (this.timer) this.start();
      });
    }, LOOK_MS).unref();
  }

  stop(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
  }

  async look(nowMs = performance.now()): Promise<void> {
    for (const { rank, isReady, folders } of this.engines()) {
      if (rank === undefined || !isReady) continue;
      const lacks = await Promise.all(folders.map((folder) => this.lackAt(folder)));
      const why = lacks.find((lack) => lack !== undefined);
      const toldAtMs = this.toldAtMs.get(rank);
      if (why === undefined) {
        if (this.toldAtMs.delete(rank)) this.hooks.hasRoom(rank);
      } else if (toldAtMs === undefined || nowMs - toldAtMs >= REPEAT_MS) {
        this.toldAtMs.set(rank, nowMs);
        this.hooks.full(rank, why);
      }
    }
  }
}

export function watched({ rank, state, storage }: EngineInstance): WatchedEngine {
  return { rank, isReady: state === 'Ready', folders: [storage.mount, ...storage.dataFolders] };
}

/** Why nothing can be stored in a folder, and what to do; undefined when there is room. A quota shows only when something is written. */
export async function lackOfRoom(folder: string): Promise<string | undefined> {
  try {
    const { bavail, bsize } = await statfs(folder);
    if (bavail * bsize < LEFT_BYTES_MIN) throw Object.assign(new Error('full'), { code: 'ENOSPC' });
    const probe = await open(folder, O_TMPFILE | constants.O_RDWR, 0o600);
    try {
      await probe.write(Buffer.alloc(PROBE_BYTES));
    } finally {
      await probe.close();
    }
  } catch (error) {
    // some file systems have no such files, and a folder may be gone: that is another matter
    if (isNoRoom(error)) return diskError(error, folder).detail;
  }
  return undefined;
}
