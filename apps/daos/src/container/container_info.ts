import type { Container, ContainerInfo, ContainerUsage } from '@daos/client';
import { contStatusUnpack, hlcToUnixNs, isDaosError, type Epoch } from '@daos/common';
import { formatBinaryBytes, formatEntity, type EntityAttribute } from '@daos/control';
import type { HistoryUsage } from '@daos/dfs/internal';

/** Names of a query's rows are padded to this width. */
const NAME_WIDTH = 28;
const USAGE_TIMEOUT_MS = 5000;

/** Defaults for files of a POSIX container. */
export interface PosixInfo {
  readonly objectClass: string | undefined;
  readonly directoryClass: string;
  readonly fileClass: string;
  readonly chunkSize: number;
}

export interface ShownContainer {
  readonly info: ContainerInfo;
  readonly poolUuid: string;
  readonly health: string;
  readonly posix: PosixInfo | undefined;
  readonly usage?: ContainerUsage | undefined;
  readonly history?: HistoryUsage | undefined;
}

/** Everything that `container query` shows. */
export async function readContainer(container: Container, poolUuid: string, signal: AbortSignal): Promise<ShownContainer> {
  const info = await container.query({ signal });
  const props = await container.getProps(undefined, { signal });
  const status = props.find((prop) => prop.name === 'status')?.value;
  const health = typeof status === 'bigint' && !contStatusUnpack(status).healthy ? 'UNCLEAN' : 'HEALTHY';
  const posix = info.layoutType === 'POSIX' ? await readPosix(container) : undefined;
  return { info, poolUuid, health, posix };
}

/** Undefined when the servers cannot tell. The rest of a query must not wait for a rank that has just failed. */
export async function readUsage(container: Container, signal: AbortSignal): Promise<ContainerUsage | undefined> {
  return container.usage({ signal, timeoutMs: USAGE_TIMEOUT_MS }).catch((error: unknown) => {
    if (!isDaosError(error) || signal.aborted) throw error;
    return undefined;
  });
}

/** The old versions that S3 keeps in a POSIX container, as far as they can be counted in the time of `readUsage`. */
export async function readHistory(container: Container): Promise<HistoryUsage | undefined> {
  const [{ dfsMount }, { historyUsage }] = await Promise.all([import('@daos/dfs'), import('@daos/dfs/internal')]);
  await using mount = await dfsMount(container, { mode: 'ro' });
  return await historyUsage(mount, AbortSignal.timeout(USAGE_TIMEOUT_MS));
}

async function readPosix(container: Container): Promise<PosixInfo> {
  const { dfsMount } = await import('@daos/dfs');
  const mount = await dfsMount(container, { mode: 'ro' });
  try {
    const { chunkSize, objectClass, directoryClass, fileClass } = mount.defaults();
    return { chunkSize, objectClass, directoryClass, fileClass };
  } finally {
    await mount.umount();
  }
}

/** Text of a container query. */
export function formatContainer({ info, poolUuid, posix, usage, history }: ShownContainer): string {
  const rows: EntityAttribute[] = [['Container UUID', info.uuid]];
  if (info.label !== undefined) rows.push(['Container Label', info.label]);
  rows.push(
    ['Container Type', info.layoutType],
    ['Pool UUID', poolUuid],
    ['Container redundancy factor', String(info.redundancyFactor)],
    ['Number of open handles', String(info.handleCount)],
    ['Latest open time', epochText(info.openTime)],
    ['Latest close/modify time', epochText(info.closeModifyTime)],
    ['Number of snapshots', String(info.snapshotCount)],
  );
  if (info.latestSnapshot !== 0n) {
    rows.push(['Latest Persistent Snapshot', `${hex(info.latestSnapshot)} (${timeText(info.latestSnapshot)})`]);
  }
  if (posix) {
    if (posix.objectClass !== undefined) rows.push(['Object Class', posix.objectClass]);
    rows.push(
      ['Dir Object Class', posix.directoryClass],
      ['File Object Class', posix.fileClass],
      ['Chunk Size', formatBinaryBytes(posix.chunkSize)],
    );
  }
  if (usage) {
    rows.push(
      ['Used', `${formatBinaryBytes(usage.usedBytes)}${usage.isComplete ? '' : ' so far; targets are still counting'}`],
      ['Quota', usage.quotaBytes === 0 ? 'none' : formatBinaryBytes(usage.quotaBytes)],
      ['Snapshots and Old Versions', formatBinaryBytes(usage.retainedBytes)],
      ['Total Quota', usage.totalQuotaBytes === 0 ? 'none' : formatBinaryBytes(usage.totalQuotaBytes)],
    );
  }
  if (history) {
    const { bytes, versions, markers, isComplete } = history;
    const counts = `versions: ${versions}, delete markers: ${markers}`;
    rows.push(['Old S3 Versions', `${isComplete ? '' : 'at least '}${formatBinaryBytes(bytes)} of Used (${counts})`]);
  }
  return formatEntity('', rows, NAME_WIDTH);
}

/** JSON of a container, keys in DAOS's order. */
export function containerJson({ info, poolUuid, health, posix, usage, history }: ShownContainer): Record<string, unknown> {
  return {
    pool_uuid: poolUuid,
    container_uuid: info.uuid,
    ...(info.label === undefined ? {} : { container_label: info.label }),
    ...(info.latestSnapshot === 0n ? {} : { latest_snapshot: info.latestSnapshot }),
    redundancy_factor: info.redundancyFactor,
    num_handles: info.handleCount,
    num_snapshots: info.snapshotCount,
    container_type: info.layoutType,
    health,
    ...(posix
      ? {
          ...(posix.objectClass === undefined ? {} : { object_class: posix.objectClass }),
          chunk_size: posix.chunkSize,
          dir_object_class: posix.directoryClass,
          file_object_class: posix.fileClass,
        }
      : {}),
    open_time: timeText(info.openTime),
    close_modify_time: timeText(info.closeModifyTime),
    ...(usage && {
      used_bytes: usage.usedBytes,
      used_is_complete: usage.isComplete,
      quota_bytes: usage.quotaBytes,
      retained_bytes: usage.retainedBytes,
      total_quota_bytes: usage.totalQuotaBytes,
    }),
    ...(history && {
      s3_history: { bytes: history.bytes, versions: history.versions, delete_markers: history.markers, is_complete: history.isComplete },
    }),
  };
}

function epochText(epoch: Epoch): string {
  return `${timeText(epoch)} (${hex(epoch)})`;
}

function hex(epoch: Epoch): string {
  return `0x${epoch.toString(16)}`;
}

/** `2026-11-23 04:00:57.753796608 +0000 UTC`; trailing zeros of the fraction are left out. */
export function timeText(epoch: Epoch): string {
  const ns = hlcToUnixNs(epoch);
  const seconds = new Date(Number(ns / 1_000_000_000n) * 1000).toISOString().slice(0, 19).replace('T', ' ');
  const fraction = (ns % 1_000_000_000n).toString().padStart(9, '0').replace(/0+$/, '');
  return `${seconds}${fraction === '' ? '' : `.${fraction}`} +0000 UTC`;
}
