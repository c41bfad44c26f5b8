import type { LogFile } from './log_folder.js';
import { recordAt, recordDecode, SECTOR_BYTES, sectors, type RaftRecord, type RecordPlace } from './record.js';

/**
 * Flushing bytes that were never written costs the file system a journal commit: a record that reaches the end of the file
 * brings zeros along, as many as the file has bytes, within these limits.
 */
const GROW_BYTES_MIN = 32 * 1024;
const GROW_BYTES_MAX = 512 * 1024;

/** One file of a log: records back to back; behind them zeros, or what the file held before it was used again. */
export class Segment {
  /** Last entry of the whole log when the last record of this file was written. */
  lastIndex = 0;

  private end = 0;

  constructor(
    readonly number: number,
    /** Of its first record. */
    readonly sequence: number,
    private readonly file: LogFile,
    private size: number,
    /** It will hold about so many bytes. */
    private readonly wantedBytes: number,
  ) {}

  get bytes(): number {
    return this.end;
  }

  /** Resolves when the record is on stable storage. After an error the same place is written again. */
  async append(record: Buffer): Promise<void> {
    const end = this.end + record.length;
    if (end > this.size) {
      // Zeros beyond the intended size would need blocks that were not reserved.
      const ahead = sectors(Math.min(GROW_BYTES_MAX, Math.max(GROW_BYTES_MIN, this.size), Math.max(0, this.wantedBytes - end)));
      await this.file.write(Buffer.concat([record, Buffer.alloc(ahead)]), this.end);
      this.size = end + ahead;
    } else {
      await this.file.write(record, this.end);
    }
    this.end = end;
  }

  /** Finds the records that the file holds; what is appended later follows them. */
  async read(salt: number): Promise<SegmentContent> {
    const content = segmentRead(await this.file.read(0, this.size), { salt, sequence: this.sequence });
    this.end = content.end;
    return content;
  }

  /**
   * Writes the last record again. What a process that was killed had written, or a flush that failed, can be in the kernel's memory
   * alone: it is read there, but a power failure takes it away.
   */
  async secure({ last }: SegmentContent): Promise<void> {
    if (last) await this.file.write(last.bytes, last.at);
  }

  close(): Promise<void> {
    return this.file.close();
  }
}

/** What a file holds of a log. */
export interface SegmentContent {
  readonly records: readonly RaftRecord[];
  /** Behind the last record. */
  readonly end: number;
  /** Bytes of the last record, and where it begins. */
  readonly last: { readonly at: number; readonly bytes: Buffer } | undefined;
  /**
   * A later record lies behind the end. It was written when those before it were on stable storage: they are damaged, not torn
   * by a crash.
   */
  readonly isDamaged: boolean;
}

/** DER_DF_INCOMPT for records of an unknown version. */
function segmentRead(file: Buffer, { salt, sequence }: RecordPlace): SegmentContent {
  const records: RaftRecord[] = [];
  let last: SegmentContent['last'];
  let end = 0;
  for (;;) {
    const found = recordAt(file, end, salt);
    if (found?.sequence !== sequence + records.length) break;
    records.push(recordDecode(file, end));
    last = { at: end, bytes: file.subarray(end, end + found.bytes) };
    end += found.bytes;
  }
  return { records, end, last, isDamaged: hasLater(file, end, { salt, sequence: sequence + records.length }) };
}

function hasLater(file: Buffer, from: number, { salt, sequence }: RecordPlace): boolean {
  for (let at = from; at < file.length; at += SECTOR_BYTES) {
    const found = recordAt(file, at, salt);
    if (found && found.sequence >= sequence) return true;
  }
  return false;
}
