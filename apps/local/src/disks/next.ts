// The command that the state of the disks calls for. No I/O.
import { shellWord } from '@daos/gurt/internal';

import { SystemFolder } from '../folder.js';
import { startCommand } from '../start_options.js';
import { pathsOf } from './assembly.js';
import { isUnfinished } from './membership.js';
import type { DiskRecord } from './record.js';
import type { DiskFacts } from './report.js';
import { replaceCommand, resumeCommand } from './wording.js';

export interface Situation {
  readonly record: DiskRecord;
  readonly disks: readonly DiskFacts[];
  /** `daos_local start` is running. */
  readonly isStarted: boolean;
  readonly isServing: boolean;
  /** A container may have data only on a disk that is out. */
  readonly lacksData: boolean;
  readonly lostPools: readonly string[];
  /** A disk with a problem on which a pool still counts. */
  readonly counted: { readonly pool: string; readonly rank: number; readonly path: string } | undefined;
  /** What followed from the servers' last report on these disks. */
  readonly verdict: string | undefined;
}

/** Null leaves it to the advice of the pools. */
export function nextCommand({
  record,
  disks,
  isStarted,
  isServing,
  lacksData,
  counted,
  lostPools: [lostPool],
  verdict,
}: Situation): string | null {
  const { dir, membership, places } = record;
  const staying = disks.filter(({ successor }) => successor === undefined);
  const broken = staying.filter(({ problem }) => problem !== undefined);
  if (!isServing) {
    if (isStarted || verdict !== undefined) return verdict ?? null;
    const intact = pathsOf({ places: disks.map(({ slot, problem }) => (problem === undefined ? (places[slot] ?? null) : null)) });
    if (intact.length === 0) return `${startCommand(dir)}  # after mounting the disks`;
    // Only the servers know whether the others have a quorum, and this command works either way.
    const isNew = broken.some(({ slot }) => membership.members[slot]?.state !== 'lost');
    return isNew ? resumeCommand(dir, intact) : startCommand(dir);
  }
  if (verdict !== undefined) return verdict;
  const dmg = `dmg -o ${shellWord(new SystemFolder(dir).controlConfig)}`;
  if (lostPool !== undefined)
    return `${dmg} pool destroy --force --recursive ${shellWord(lostPool)}  # only if its disks are lost for good`;
  // A pool excludes a disk by itself unless that loses data with redundancy, which takes a second one.
  if (counted && disks.filter(({ problem, state }) => problem !== undefined || state === 'down').length > 1) {
    if (!lacksData) return `daos_local status --dir ${shellWord(dir)}  # again, until the pools have noticed`;
    return `${dmg} pool exclude --force --ranks=${counted.rank} ${shellWord(counted.pool)}  # only if ${counted.path} is lost for good: this gives up data`;
  }
  const isChanging =
    (wanted: 'replaces' | 'isAdded') =>
    ({ slot }: DiskFacts): boolean => {
      const member = membership.members[slot];
      return member !== undefined && isUnfinished(member) && member[wanted] !== undefined;
    };
  const disk = staying.find(isChanging('replaces')) ?? broken[0] ?? staying.find(isChanging('isAdded'));
  // A disk that works has to return to the pools with its data before it can be replaced.
  if (!disk || (lacksData && disks.some(({ state }) => state === 'down'))) return null;
  const isReady = disk.problem === undefined || disk.isReusable;
  const hasSource = disks.some(({ successor, problem }) => successor === disk.path && problem === undefined);
  const givesUp = lacksData && (disk.problem !== undefined || (isChanging('replaces')(disk) && !hasSource));
  const remarks = [
    ...(isReady || !places[disk.slot] ? [] : ['after mounting a new disk there']),
    ...(givesUp ? ['only if the old disk is lost for good: this gives up data that no other has'] : []),
  ];
  return replaceCommand(dir, disk.path) + (remarks.length > 0 ? `  # ${remarks.join(', and ')}` : '');
}
