import type { ChildProcess } from 'node:child_process';

/** Default: the current state of `home`. */
export interface Place {
  readonly container?: string;
  readonly snapshot?: string;
}

export interface Write {
  readonly path: string;
  readonly data: Uint8Array;
  readonly offset: number;
  /** `replace` is atomic, `overwrite` needs the file, and `truncate` empties or creates it first. */
  readonly mode: 'replace' | 'overwrite' | 'truncate';
  readonly syncs: boolean;
}

/** One public interface to the files. */
export interface Access {
  readonly name: string;
  readonly modes: readonly Write['mode'][];
  /** Its changes are durable only when they are synced. */
  readonly buffers?: boolean;
  /** The process that serves it, which faults strike. */
  readonly process?: ChildProcess | undefined;
  /** Starts that process, unless it runs. */
  start?(): Promise<void>;
  /** Undefined for a file that does not exist. */
  read(paths: readonly string[], place?: Place): Promise<(Uint8Array | undefined)[]>;
  /** False if the file to overwrite does not exist. */
  write(write: Write): Promise<boolean>;
  /** Also succeeds if the file does not exist. */
  remove(path: string, syncs: boolean): Promise<void>;
}
