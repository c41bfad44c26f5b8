import { DaosError, type DerName } from '@daos/common';
import type { Random } from '@daos/gurt';

import { EventKind, type EventOwner } from '../event_queue.js';
import type { Scheduler } from '../scheduler.js';
import { Directory } from './directory.js';
import { Inode } from './inode.js';

/** Operations of a disk, as faults name them. */
export type DiskOp = 'read' | 'write' | 'fsync';

const LATENCY_MIN_MS: Readonly<Record<DiskOp, number>> = { read: 0.02, write: 0.01, fsync: 0.2 };
/** Latency above the shortest is distributed exponentially with this mean, as a multiple of the shortest. */
const LATENCY_TAIL = 1;

/**
 * A process's disk: named files. A write is visible at once and durable after `fsync`; a new, renamed or removed name is
 * durable after `syncNames`. At a crash any subset of the other writes is lost, single writes torn between sectors.
 * Failures are `DaosError`s: NONEXIST (no such file), NOSPACE, IO, INVAL.
 */
export class SimDisk {
  /** Total length of the files beyond which writes fail. */
  capacityBytes = Infinity;
  /** Assigning a copy that was made earlier restores an image of the disk. */
  directory = new Directory();
  private readonly failures: { readonly op: DiskOp; readonly der: DerName; left: number }[] = [];
  private stalledUntilMs = 0;
  private fullHolds = 0;
  private readonly defects = new Set<{ readonly rate: number }>();

  constructor(
    readonly name: string,
    private readonly scheduler: Scheduler,
    private readonly owner: EventOwner,
    private readonly random: Random,
    private readonly usePromises: () => void,
  ) {}

  /** Makes it an empty file system to be mounted at `path`, or with `deviceBytes` a blank block device of that name. */
  format(path: string, deviceBytes?: number): this {
    const root = new Inode(deviceBytes === undefined);
    root.isBlockDevice = deviceBytes !== undefined;
    root.truncate(deviceBytes ?? 0);
    const directory = new Directory();
    directory.change([{ name: path, inode: root }]);
    this.directory = directory.copy();
    return this;
  }

  /** Names of the files, sorted. */
  list(): string[] {
    return this.directory.names();
  }

  /** Opens a file, making it when it is missing and `create` is set. */
  async open(name: string, options: { readonly create?: boolean } = {}): Promise<SimFile> {
    return this.perform('read', () => {
      let inode = this.directory.get(name);
      if (!inode) {
        if (!options.create) throw this.error('NONEXIST', `no file "${name}"`);
        inode = new Inode();
        this.directory.change([{ name, inode }]);
      }
      return new SimFile(this, name, inode);
    });
  }

  /** Gives a file another name, in one step, over the file that had it. */
  async rename(from: string, to: string): Promise<void> {
    return this.perform('write', () => {
      const inode = this.inodeOf(from);
      this.directory.change([
        { name: from, inode: undefined },
        { name: to, inode },
      ]);
    });
  }

  async remove(name: string): Promise<void> {
    return this.perform('write', () => {
      this.inodeOf(name);
      this.directory.change([{ name, inode: undefined }]);
    });
  }

  /** Makes the names durable (fsync of the folder). */
  async syncNames(): Promise<void> {
    const mark = this.directory.mark();
    return this.perform(
      'fsync',
      () => undefined,
      () => this.directory.persist(mark),
    );
  }

  /** Resolves after the latency of one request, and never fails. */
  idle(): Promise<void> {
    return this.latency('write');
  }

  /** The next `count` operations of a kind fail. */
  fail(op: DiskOp, count: number, der: DerName = 'IO'): void {
    this.failures.push({ op, der, left: count });
  }

  /** This share of all operations fails until the returned function is called. Such a write may have been made all the same. */
  impair(rate: number): () => void {
    const defect = { rate };
    this.defects.add(defect);
    return () => void this.defects.delete(defect);
  }

  /** Operations take until `ms` from now at least. */
  stall(ms: number): void {
    this.stalledUntilMs = Math.max(this.stalledUntilMs, this.scheduler.nowMs + ms);
  }

  /** Writes that need space fail until the returned function is called. */
  fill(): () => void {
    this.fullHolds++;
    return () => {
      this.fullHolds--;
    };
  }

  /** Whether `fill` is in effect. */
  get isFull(): boolean {
    return this.fullHolds > 0;
  }

  /** Flips one bit somewhere in a file. False when the disk holds no byte. */
  corrupt(random: Random): boolean {
    const names = this.list().filter((name) => this.inodeOf(name).length > 0);
    const name = names[random.below(names.length)];
    if (name === undefined) return false;
    const inode = this.inodeOf(name);
    inode.flip(random.below(inode.length), random.below(8));
    return true;
  }

  /** Power fails. */
  crash(): void {
    for (const inode of this.directory.inodes()) inode.crash(this.random);
    this.directory.crash(this.random);
    this.failures.length = 0;
  }

  /**
   * Runs one operation: `begin` at once (its error comes after the latency, as the result does), `end` when the device is done.
   * For files of this disk.
   */
  async perform<T>(op: DiskOp, begin: () => T, end?: () => void, onFail?: () => void): Promise<T> {
    this.usePromises();
    const isDefective = [...this.defects].some(({ rate }) => this.random.next() < rate);
    const failure = isDefective ? 'IO' : this.takeFailure(op);
    let result: { readonly value: T } | undefined;
    let error: unknown;
    try {
      if (!failure || (isDefective && op !== 'read' && this.random.below(2) === 0)) result = { value: begin() };
    } catch (caught) {
      error = caught;
    }
    await this.latency(op);
    if (failure) {
      onFail?.();
      throw this.error(failure, `${op} failed`);
    }
    if (!result) throw error;
    end?.();
    return result.value;
  }

  /** Throws NOSPACE when the files may not grow by `bytes`. */
  reserve(bytes: number): void {
    if (bytes <= 0 || (this.fullHolds === 0 && this.capacityBytes === Infinity)) return;
    let used = 0;
    for (const name of this.list()) used += this.inodeOf(name).length;
    if (this.fullHolds > 0 || used + bytes > this.capacityBytes) throw this.error('NOSPACE', `no space for ${bytes} bytes`);
  }

  /** For a failed fsync. */
  loseSome(inode: Inode, mark: ReadonlySet<object>): void {
    inode.loseSome(mark, this.random);
  }

  private inodeOf(name: string): Inode {
    const inode = this.directory.get(name);
    if (!inode) throw this.error('NONEXIST', `no file "${name}"`);
    return inode;
  }

  private takeFailure(op: DiskOp): DerName | undefined {
    const failure = this.failures.find((one) => one.op === op && one.left > 0);
    if (failure) failure.left--;
    return failure?.der;
  }

  private latency(op: DiskOp): Promise<void> {
    const leastMs = LATENCY_MIN_MS[op];
    const latencyMs = leastMs * (1 - LATENCY_TAIL * Math.log(1 - this.random.next()));
    const stalledMs = Math.max(0, this.stalledUntilMs - this.scheduler.nowMs);
    return new Promise((resolve) => {
      this.scheduler.schedule(stalledMs + latencyMs, EventKind.DISK, this.owner, 0, resolve);
    });
  }

  private error(der: DerName, text: string): DaosError {
    return new DaosError(der, `disk of ${this.name}: ${text}`);
  }
}

/** An open file. */
export class SimFile {
  constructor(
    private readonly disk: SimDisk,
    readonly name: string,
    private readonly inode: Inode,
  ) {}

  get length(): number {
    return this.inode.length;
  }

  /** At most `length` bytes from `offset`; fewer at the end of the file. */
  async read(offset: number, length: number): Promise<Uint8Array> {
    checkRange(this.name, offset, length);
    return this.disk.perform('read', () => this.inode.read(offset, length));
  }

  /** Writes at `offset`; a gap before it reads as zeros. */
  async write(offset: number, bytes: Uint8Array): Promise<void> {
    checkRange(this.name, offset, bytes.length);
    return this.disk.perform('write', () => {
      this.disk.reserve(offset + bytes.length - this.inode.length);
      this.inode.write(offset, bytes);
    });
  }

  /** Writes at the end; resolves to the offset. */
  async append(bytes: Uint8Array): Promise<number> {
    return this.disk.perform('write', () => {
      const offset = this.inode.length;
      this.disk.reserve(bytes.length);
      this.inode.write(offset, bytes);
      return offset;
    });
  }

  /** Cuts the file, or extends it with zeros. */
  async truncate(length: number): Promise<void> {
    checkRange(this.name, 0, length);
    return this.disk.perform('write', () => {
      this.disk.reserve(length - this.inode.length);
      this.inode.truncate(length);
    });
  }

  /**
   * Makes what was written before durable. After a failed one the caller knows nothing: any of it may be lost, and a later
   * success does not bring it back.
   */
  async fsync(): Promise<void> {
    const mark = this.inode.mark();
    return this.disk.perform(
      'fsync',
      () => undefined,
      () => this.inode.persist(mark),
      () => this.disk.loseSome(this.inode, mark),
    );
  }
}

function checkRange(name: string, offset: number, length: number): void {
  if (!Number.isSafeInteger(offset) || !Number.isSafeInteger(length) || offset < 0 || length < 0) {
    throw new DaosError('INVAL', `file "${name}": ${length} bytes at ${offset}`);
  }
}
