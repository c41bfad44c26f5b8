import { existsSync, readFileSync, statSync } from 'node:fs';

/** USER_HZ, the unit of times in /proc. */
const TICKS_PER_SECOND = 100;
/** Fields of /proc/PID/stat after the program's name, see proc(5). */
const PROCESS_FIELD = { majorFaults: 9, userTicks: 11, systemTicks: 12 };
/** Fields of a block device's `stat`, see Documentation/block/stat.rst of Linux. */
const DEVICE_FIELD = { writtenSectors: 6, flushes: 15 };
const SECTOR_BYTES = 512;
/** Columns of /proc/stat: user, nice, system, irq and softirq. */
const BUSY_COLUMNS = [1, 2, 3, 6, 7];

/** CPU time of the whole host so far. */
export function hostCpuSeconds(): number {
  const columns = readFileSync('/proc/stat', 'utf8').split(/\s+/);
  return sumOf(BUSY_COLUMNS, (column) => Number(columns[column])) / TICKS_PER_SECOND;
}

/** User and system CPU time of all threads of the processes so far. */
export function cpuSecondsOf(pids: readonly number[]): number {
  return sumOf(pids, (pid) => {
    const fields = statFields(pid);
    return (Number(fields[PROCESS_FIELD.userTicks]) + Number(fields[PROCESS_FIELD.systemTicks])) / TICKS_PER_SECOND;
  });
}

/** Bytes that the processes have written directly, or dirtied in the page cache. Undefined without the kernel's I/O accounting. */
export function writtenBytesOf(pids: readonly number[]): number | undefined {
  if (!existsSync('/proc/self/io')) return undefined;
  return sumOf(pids, (pid) => procField(pid, 'io', 'write_bytes'));
}

/** Bytes that the processes have read from block devices. Undefined without the kernel's I/O accounting. */
export function readBytesOf(pids: readonly number[]): number | undefined {
  if (!existsSync('/proc/self/io')) return undefined;
  return sumOf(pids, (pid) => procField(pid, 'io', 'read_bytes'));
}

/** Page faults in which a thread of the processes has waited for a disk. */
export function majorFaultsOf(pids: readonly number[]): number {
  return sumOf(pids, (pid) => Number(statFields(pid)[PROCESS_FIELD.majorFaults]));
}

/** Resident memory of the processes: `RssAnon` is their own, `RssFile` is mapped page cache, and `VmHWM` is the peak of both. */
export function residentBytesOf(pids: readonly number[], kind: 'RssAnon' | 'RssFile' | 'VmHWM'): number {
  return sumOf(pids, (pid) => procField(pid, 'status', kind) * 1024);
}

export interface DiskCounters {
  readonly diskBytes: number;
  readonly diskFlushes: number;
}

/** What the block device of a directory has done for the whole host. Undefined if there is no single device, as for tmpfs and overlayfs. */
export function diskCountersOf(dir: string): DiskCounters | undefined {
  const { dev } = statSync(dir, { bigint: true });
  const [major, minor] = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)];
  const device = `/sys/dev/block/${major}:${minor}`;
  if (!existsSync(device)) return undefined;
  const field = (directory: string, index: number): number => Number(readFileSync(`${directory}/stat`, 'utf8').trim().split(/\s+/)[index]);
  // The kernel counts flushes only for whole disks.
  const diskFlushes = field(existsSync(`${device}/partition`) ? `${device}/..` : device, DEVICE_FIELD.flushes);
  return { diskBytes: field(device, DEVICE_FIELD.writtenSectors) * SECTOR_BYTES, diskFlushes };
}

export function sumOf<T>(items: readonly T[], valueOf: (item: T) => number): number {
  return items.reduce((sum, item) => sum + valueOf(item), 0);
}

function statFields(pid: number): string[] {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

function procField(pid: number, file: string, name: string): number {
  const value = new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(readFileSync(`/proc/${pid}/${file}`, 'utf8'))?.[1];
  if (value === undefined) throw new Error(`/proc/${pid}/${file} has no ${name}: the process has exited`);
  return Number(value);
}
