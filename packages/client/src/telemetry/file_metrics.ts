import type { Counter, StatsGauge, Timestamp } from '@daos/gurt';
import { recordOf } from '@daos/object/metrics';

import type { MetricCells } from './metric_cells.js';

const FILE_OPS = [
  'CHMOD',
  'CHOWN',
  'CREATE',
  'GETSIZE',
  'GETXATTR',
  'LSXATTR',
  'MKDIR',
  'OPEN',
  'OPENDIR',
  'READ',
  'READDIR',
  'READLINK',
  'RENAME',
  'RMXATTR',
  'SETATTR',
  'SETXATTR',
  'STAT',
  'SYMLINK',
  'TRUNCATE',
  'UNLINK',
  'WRITE',
] as const;
/** A call of libdfs, as DAOS's metrics name it. */
export type FileOp = (typeof FILE_OPS)[number];

/** 256 bytes, then each twice as wide as the one before. */
const SIZES = { buckets: 16, initialWidth: 256, multiplier: 2 };

/** What a process does in the file system of a container. Only what succeeds is counted. */
export class FileMetrics {
  readonly mountedAt: Timestamp;
  private readonly ops: Readonly<Record<FileOp, Counter>>;
  private readonly discardedChanges: Counter;
  private readonly bytes: { readonly READ: StatsGauge; readonly WRITE: StatsGauge };

  constructor(cells: MetricCells) {
    this.mountedAt = cells.timestamp('mount_time', 'container mount time');
    this.ops = recordOf(FILE_OPS, (op) => cells.counter(`dfs/ops/${op}`, `Count of ${op} calls`, 'ops'));
    this.discardedChanges = cells.counter('dfs/discarded_changes', 'Count of buffered changes that could not be stored', 'changes');
    this.bytes = {
      READ: cells.statsGauge('dfs/read_bytes', 'dfs read bytes', 'bytes', SIZES),
      WRITE: cells.statsGauge('dfs/write_bytes', 'dfs write bytes', 'bytes', SIZES),
    };
  }

  count(op: FileOp): void {
    this.ops[op].increment();
  }

  discarded(): void {
    this.discardedChanges.increment();
  }

  /** Counts a read or write, too. */
  transferred(op: 'READ' | 'WRITE', bytes: number): void {
    this.count(op);
    this.bytes[op].set(bytes);
  }
}
