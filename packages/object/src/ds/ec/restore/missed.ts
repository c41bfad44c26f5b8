import type { Epoch } from '@daos/common';

import { ascending, newest, overlaps, punchEpochs, uppermost, type Claim, type Member } from '../../merge/members.js';
import { endOf, wholeCells } from './pieces.js';
import type { Events } from './settled.js';

/** The epochs at which a shard can be read. */
export interface ReadableEpochs {
  readonly snapshots: readonly Epoch[];
  /** It can be read at every epoch above this one. */
  readonly aggregatedTo: Epoch;
  /** The last epoch that is compared. */
  readonly epoch: Epoch;
}

/** Records and log entries that are visited for one dkey, over all snapshots. Beyond that, a copy of the dkey costs less. */
const VISITS_MAX = 65_536;

/**
 * Whether a shard's own history of a dkey lacks something of its current one. The two need not be equal: each shard aggregates in its own
 * time, and a reconstruction cuts records differently. So it compares what reads, degraded ones included, would find.
 */
export function hasMissed(own: Member, current: Member, readable: ReadableEpochs, cellRecords: bigint): boolean {
  const epochs = [own, current].flatMap(epochsOf).sort((a, b) => (a < b ? -1 : Number(a > b)));
  const views = distinctViews(epochs, [...readable.snapshots.filter((snapshot) => snapshot < readable.epoch), readable.epoch]);
  // each akey is looked up under the logs of its dkey and object
  const lookups = [own, current].reduce((sum, { settled: { object, dkey, akeys } }) => sum + akeys.size * (object.size + dkey.size), 0);
  if (views.length * (epochs.length + lookups) > VISITS_MAX) return true;
  const isDkeyAt = ({ settled: { object, dkey } }: Member, view: Epoch): boolean => existsAt([object, dkey], view);
  // A data shard has the dkey only if one of its own cells was written.
  if (views.some((view) => isDkeyAt(own, view) && !isDkeyAt(current, view))) return true;
  return [...new Set([...own.claims.keys(), ...current.claims.keys()])].some((name) => {
    const [mine, theirs] = [new Akey(own, name), new Akey(current, name)];
    const differs = (view: Epoch): boolean => {
      const [has, needs] = [mine.visibleAt(view), theirs.visibleAt(view)];
      if (mine.existsAt(view) !== theirs.existsAt(view) || has.some(({ isDamaged }) => isDamaged)) return true;
      return signatureOf(has) !== signatureOf(needs) || !mine.hasCells(theirs.cellsAt(view, cellRecords), cellRecords);
    };
    return views.some(differs) || mine.lacksChangesAbove(readable.aggregatedTo, theirs);
  });
}

/** Of each record and log entry. */
function epochsOf({ claims, settled: { object, dkey, akeys } }: Member): Epoch[] {
  const logs = [object, dkey, ...[...akeys.values()].map(({ events }) => events)];
  return [...[...claims.values()].flat().map(({ epoch }) => epoch), ...logs.flatMap((events) => [...events.keys()])];
}

/** The views that show something else than the one before. Both lists ascend. */
function distinctViews(epochs: readonly Epoch[], views: readonly Epoch[]): Epoch[] {
  let at = 0;
  return views.filter((view) => {
    const from = at;
    while (at < epochs.length && (epochs[at] as Epoch) <= view) at++;
    return at > from;
  });
}

/** The history of one akey on one shard. */
class Akey {
  private readonly claims: readonly Claim[];
  private readonly levels: readonly (Events | undefined)[];
  private readonly writes: readonly Epoch[];
  private readonly punches: readonly Epoch[];

  constructor({ claims, settled: { object, dkey, akeys } }: Member, name: string) {
    this.claims = claims.get(name) ?? [];
    this.levels = [object, dkey, akeys.get(name)?.events];
    this.writes = ascending(this.claims.map(({ epoch }) => epoch));
    this.punches = ascending(this.levels.flatMap(punchEpochs));
  }

  existsAt(view: Epoch): boolean {
    return existsAt(this.levels, view);
  }

  visibleAt(view: Epoch): Claim[] {
    return uppermost(this.unpunchedAt(view)).filter(({ size }) => size > 0);
  }

  /** The cells of full stripes from which other cells are decoded, also where later writes cover them. */
  cellsAt(view: Epoch, cellRecords: bigint): Claim[] {
    const whole = this.unpunchedAt(view).flatMap((claim) =>
      claim.isCoded ? [claim] : wholeCells([claim], cellRecords, true).map((run) => ({ ...claim, ...run })),
    );
    return uppermost(whole).filter(({ isCoded, version }) => isCoded && version.recx);
  }

  hasCells(cells: readonly Claim[], cellRecords: bigint): boolean {
    const nameOf = ({ epoch, idx }: Claim): string => `${epoch} ${idx / cellRecords}`;
    const own = new Set(this.claims.filter(({ isCoded, isDamaged }) => isCoded && !isDamaged).map(nameOf));
    return cells.every((cell) => own.has(nameOf(cell)));
  }

  /** A shard that an interrupted rebuild has sent later writes may lack earlier ones, which only a read of the past would show. */
  lacksChangesAbove(floor: Epoch, current: Akey): boolean {
    const own = new Set([...this.writes, ...this.punches]);
    const isMissing = (epoch: Epoch): boolean => epoch > floor && !own.has(epoch);
    let visits = 0;
    const wouldHide = (punch: Epoch, hole?: Claim): boolean =>
      (visits += this.claims.length + this.punches.length) > VISITS_MAX ||
      this.unpunchedAt(punch).some((claim) => claim.size > 0 && (!hole || (hole.lane === claim.lane && overlaps(hole, claim))));
    return (
      current.claims.some((claim) => isMissing(claim.epoch) && (claim.size > 0 || wouldHide(claim.epoch, claim))) ||
      current.punches.some((punch) => isMissing(punch) && wouldHide(punch))
    );
  }

  private unpunchedAt(view: Epoch): Claim[] {
    const punched = newest(this.punches, view);
    return this.claims.filter(({ epoch }) => punched <= epoch && epoch <= view);
  }
}

/** `levels`: the object, and the keys down to the one in question. */
function existsAt(levels: readonly (Events | undefined)[], view: Epoch): boolean {
  let punched = 0n;
  return levels.every((events) => {
    punched = newest([punched, ...punchEpochs(events)], view);
    return [...(events ?? [])].some(([epoch, { isMade }]) => isMade && punched <= epoch && epoch <= view);
  });
}

/** The same for the same visible writes, however their records are cut. */
function signatureOf(visible: readonly Claim[]): string {
  const runs: string[] = [];
  let last: Claim | undefined;
  for (const claim of visible.toSorted((a, b) => a.lane - b.lane)) {
    const { lane, epoch, size, isCoded, idx } = claim;
    const continues = last?.lane === lane && last.epoch === epoch && last.isCoded === isCoded && endOf(last) === idx;
    if (continues) runs.pop();
    else runs.push(`${lane} ${epoch} ${size} ${isCoded} ${idx}`);
    runs.push(String(endOf(claim)));
    last = claim;
  }
  return runs.join();
}
