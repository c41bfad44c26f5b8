import { DaosError } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';

import type { DiskOp } from './disk/disk.js';
import type { Fault, FaultKind, Moment } from './fault.js';

export interface FaultPlan {
  /** Names of the processes that may be hit. */
  readonly processes: readonly string[];
  /** How often each kind comes, relative to the others. Only these kinds come. */
  readonly weights: Readonly<Partial<Record<FaultKind, number>>>;
  /** Faults begin in [fromMs, untilMs). */
  readonly fromMs?: number;
  readonly untilMs: number;
  readonly count: number;
  /** How long a fault lasts at most; the least is 1 ms. Default a tenth of `untilMs`. */
  readonly forMsMax?: number;
  /** How far a clock jumps at most, in either direction. Default 2 s. */
  readonly jumpMsMax?: number;
  /** The names among which faults of the kind `custom` are chosen. */
  readonly customs?: readonly string[];
  /** Every other fault strikes soon after this comes for the first time, the second, ... up to `count`. */
  readonly moment?: Moment;
}

/** Most faults that wait for a moment strike much sooner after it. */
const SOON_MS = 50;
const RATE_MAX = 0.5;
/** Chance of each process to be part of an outage. */
const OUTAGE_SHARE = 0.8;
const SLOW_FACTOR_MAX = 50;
const JUMP_MS_MAX = 2000;
const DRIFT_PPM_MAX = 500;
const DISK_ERRORS_MAX = 3;
const DISK_OPS: readonly DiskOp[] = ['read', 'write', 'fsync'];

/** A schedule that follows from the seed, in order of time. Throws DER_INVAL for a plan without processes or kinds. */
export function generateFaults(seed: number, plan: FaultPlan): Fault[] {
  const random = seededRandom(seed ^ 0x5fa17);
  const kinds = Object.keys(plan.weights) as FaultKind[];
  const total = kinds.reduce((sum, kind) => sum + (plan.weights[kind] ?? 0), 0);
  if (plan.processes.length === 0 || !(total > 0)) throw new DaosError('INVAL', 'a fault plan needs processes and kinds');
  const fromMs = plan.fromMs ?? 0;
  const faults: Fault[] = [];
  for (let i = 0; i < plan.count; i++) {
    const at = Math.round(fromMs + random.next() * (plan.untilMs - fromMs));
    const fault = makeFault(at, pickKind(kinds, plan.weights, random.next() * total), plan, random);
    faults.push(plan.moment && i % 2 === 1 ? soonAfter(plan.moment, fault, random) : fault);
  }
  return faults.sort((a, b) => a.at - b.at);
}

function soonAfter({ moment, count }: Moment, fault: Fault, random: Random): Fault {
  const at = Math.round(random.next() ** 3 * SOON_MS * 100) / 100;
  return { ...fault, at, after: { moment, count: 1 + random.below(count) } };
}

function pickKind(kinds: readonly FaultKind[], weights: FaultPlan['weights'], point: number): FaultKind {
  let left = point;
  for (const kind of kinds) {
    left -= weights[kind] ?? 0;
    if (left < 0) return kind;
  }
  return kinds[0] ?? 'crash';
}

function makeFault(at: number, kind: FaultKind, plan: FaultPlan, random: Random): Fault {
  const any = (): string => plan.processes[random.below(plan.processes.length)] ?? '';
  const process = any();
  const forMs = 1 + Math.round(random.next() * (plan.forMsMax ?? plan.untilMs / 10));
  const rate = Math.round(random.next() * RATE_MAX * 100) / 100;
  switch (kind) {
    case 'partition':
      return { at, kind, args: { side: plan.processes.filter(() => random.next() < 0.5), forMs } };
    case 'outage':
      return { at, kind, args: { processes: plan.processes.filter(() => random.next() < OUTAGE_SHARE), forMs } };
    case 'cut':
      return { at, kind, args: { from: process, to: any(), forMs } };
    case 'mute':
      return { at, kind, args: { process, way: random.below(2) === 0 ? 'in' : 'out', forMs } };
    case 'loss':
    case 'duplicate':
    case 'reorder':
      return { at, kind, args: { rate, forMs } };
    case 'slow':
      return { at, kind, args: { process, factor: 2 + random.below(SLOW_FACTOR_MAX - 1), forMs } };
    case 'clockJump': {
      const { jumpMsMax = JUMP_MS_MAX } = plan;
      return { at, kind, args: { process, byMs: random.below(2 * jumpMsMax) - jumpMsMax } };
    }
    case 'clockDrift':
      return { at, kind, args: { process, ppm: random.below(2 * DRIFT_PPM_MAX) - DRIFT_PPM_MAX, forMs } };
    case 'diskError':
      return { at, kind, args: { process, op: DISK_OPS[random.below(3)] ?? 'read', count: 1 + random.below(DISK_ERRORS_MAX) } };
    case 'diskCorrupt':
      return { at, kind, args: { process } };
    case 'custom':
      return { at, kind, args: { name: plan.customs?.[random.below(plan.customs.length)] ?? '', process, forMs } };
    default:
      return { at, kind, args: { process, forMs } };
  }
}

export interface ShrinkOptions {
  /** Runs at most; the smallest schedule found so far is returned then. Default 300. */
  readonly runsMax?: number;
}

/**
 * The smallest failing schedule that can be found: first faults are removed (delta debugging; Zeller and Hildebrandt,
 * "Simplifying and Isolating Failure-Inducing Input", 2002), then the rest is shortened.
 * @param fails whether the run with these faults fails in the same way.
 */
export async function shrinkFaults(
  faults: readonly Fault[],
  fails: (faults: readonly Fault[]) => Promise<boolean>,
  options: ShrinkOptions = {},
): Promise<readonly Fault[]> {
  let runs = options.runsMax ?? 300;
  const bounded = async (candidate: readonly Fault[]): Promise<boolean> => runs-- > 0 && fails(candidate);
  return shorten(await removeFaults(faults, bounded), bounded);
}

type Fails = (faults: readonly Fault[]) => Promise<boolean>;

/** ddmin over complements: ever smaller pieces are left out while the rest still fails. */
async function removeFaults(all: readonly Fault[], fails: Fails): Promise<readonly Fault[]> {
  let faults = all;
  if (faults.length > 0 && (await fails([]))) return [];
  for (let piece = Math.ceil(faults.length / 2); piece >= 1 && faults.length > 1;) {
    let removed = false;
    for (let from = 0; from < faults.length && faults.length > 1;) {
      const rest = [...faults.slice(0, from), ...faults.slice(from + piece)];
      if (rest.length > 0 && (await fails(rest))) {
        faults = rest;
        removed = true;
      } else {
        from += piece;
      }
    }
    if (piece === 1 && !removed) break;
    piece = removed && piece === 1 ? 1 : Math.floor(piece / 2);
  }
  return faults;
}

/** Halves how long each fault lasts while the schedule still fails. */
async function shorten(all: readonly Fault[], fails: Fails): Promise<readonly Fault[]> {
  let faults = all;
  for (let i = 0; i < faults.length; i++) {
    for (;;) {
      const fault = faults[i];
      if (!fault || !('forMs' in fault.args) || fault.args.forMs <= 1) break;
      const shorter = { ...fault, args: { ...fault.args, forMs: Math.floor(fault.args.forMs / 2) } } as Fault;
      const candidate = faults.map((other) => (other === fault ? shorter : other));
      if (!(await fails(candidate))) break;
      faults = candidate;
    }
  }
  return faults;
}
