import { lackOfRoom } from '@daos/common/internal';

import type { EngineInstance } from './instance.js';

const LOOK_MS = 2_000;
/** A leader that was told may forget, or another one may have taken over. */
const REPEAT_MS = 60_000;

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
