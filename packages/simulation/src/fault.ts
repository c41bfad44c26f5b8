import { DaosError } from '@daos/common';
import { assertNever } from '@daos/gurt';

import type { DiskOp } from './disk/disk.js';
import type { LinkCondition } from './network.js';
import type { SimProcess } from './process.js';

/** Faults and their arguments. `process`, `from`, `to` are names, or roles; `forMs` is how long it lasts. */
export interface FaultArgs {
  /** Down, then booted again. */
  crash: { process: string; forMs: number };
  /** Several are down at once, then booted again. */
  outage: { processes: readonly string[]; forMs: number };
  /** Stands still; everything waits. */
  stall: { process: string; forMs: number };
  /** Named processes on one side, all others on the other. */
  partition: { side: readonly string[]; forMs: number };
  /** One way only. */
  cut: { from: string; to: string; forMs: number };
  /** Everything from (`way` out) or to (in) a process is lost. */
  mute: { process: string; way: 'in' | 'out'; forMs: number };
  loss: { rate: number; forMs: number };
  duplicate: { rate: number; forMs: number };
  reorder: { rate: number; forMs: number };
  /** All links of a process are slower by a factor. */
  slow: { process: string; factor: number; forMs: number };
  clockJump: { process: string; byMs: number };
  clockDrift: { process: string; ppm: number; forMs: number };
  diskStall: { process: string; forMs: number };
  diskFull: { process: string; forMs: number };
  diskError: { process: string; op: DiskOp; count: number };
  diskCorrupt: { process: string };
  /** What the scenario has defined under this name: see `Simulation.defineFault`. */
  custom: { name: string; process: string; forMs: number };
}

export type FaultKind = keyof FaultArgs;

/** Something that happens again and again in a run, as the scenario says (`Simulation.reach`): its first time has count 1. */
export interface Moment {
  readonly moment: string;
  readonly count: number;
}

/** One fault of a schedule: plain data. It strikes `at` ms of virtual time after the start, or after a moment that comes. */
export type Fault = {
  [K in FaultKind]: { readonly at: number; readonly after?: Moment; readonly kind: K; readonly args: Readonly<FaultArgs[K]> };
}[FaultKind];

const FAULT_KINDS: Readonly<Record<FaultKind, true>> = {
  crash: true,
  outage: true,
  stall: true,
  partition: true,
  cut: true,
  mute: true,
  loss: true,
  duplicate: true,
  reorder: true,
  slow: true,
  clockJump: true,
  clockDrift: true,
  diskStall: true,
  diskFull: true,
  diskError: true,
  diskCorrupt: true,
  custom: true,
};

/** Whether a parsed value has the form of a fault. Its arguments are looked at when it strikes. */
export function isFault(value: unknown): value is Fault {
  if (typeof value !== 'object' || value === null) return false;
  if (!('at' in value && 'kind' in value && 'args' in value)) return false;
  return (
    typeof value.at === 'number' &&
    value.at >= 0 &&
    typeof value.kind === 'string' &&
    value.kind in FAULT_KINDS &&
    typeof value.args === 'object' &&
    value.args !== null &&
    (!('after' in value) || isMoment(value.after))
  );
}

function isMoment(value: unknown): value is Moment {
  return (
    typeof value === 'object' &&
    value !== null &&
    'moment' in value &&
    typeof value.moment === 'string' &&
    'count' in value &&
    typeof value.count === 'number'
  );
}

/** Where faults strike. */
export interface FaultTarget<M> {
  /** Throws DER_INVAL when there is none of that name. */
  processNamed(name: string): SimProcess<M>;
  impose(condition: LinkCondition): () => void;
  after(delayMs: number, run: () => void): void;
  strikeCustom(args: FaultArgs['custom']): void;
}

/** Makes a fault happen now, and end when it has lasted. Throws DER_INVAL for a process that does not exist. */
export function applyFault<M>(target: FaultTarget<M>, fault: Fault): void {
  switch (fault.kind) {
    case 'outage':
      for (const process of fault.args.processes) {
        applyToProcess(target, { at: fault.at, kind: 'crash', args: { process, forMs: fault.args.forMs } });
      }
      return;
    case 'crash':
    case 'stall':
    case 'clockJump':
    case 'clockDrift':
      return applyToProcess(target, fault);
    case 'diskStall':
    case 'diskFull':
    case 'diskError':
    case 'diskCorrupt':
      return applyToDisk(target, fault);
    case 'custom':
      return target.strikeCustom(fault.args);
    case 'partition':
    case 'cut':
    case 'mute':
    case 'loss':
    case 'duplicate':
    case 'reorder':
    case 'slow': {
      const lift = target.impose(conditionOf(target, fault));
      return target.after(fault.args.forMs, lift);
    }
    default:
      return assertNever(fault, 'a fault of unknown kind');
  }
}

type FaultOf<K extends FaultKind> = Extract<Fault, { kind: K }>;

function applyToProcess<M>(target: FaultTarget<M>, fault: FaultOf<'crash' | 'stall' | 'clockJump' | 'clockDrift'>): void {
  const process = target.processNamed(fault.args.process);
  switch (fault.kind) {
    case 'crash':
      process.hold();
      return target.after(fault.args.forMs, () => process.release());
    case 'stall':
      return process.stall(fault.args.forMs);
    case 'clockJump':
      return process.clock.jump(fault.args.byMs);
    case 'clockDrift':
      process.clock.drift(fault.args.ppm);
      return target.after(fault.args.forMs, () => process.clock.drift(0));
    default:
      return assertNever(fault);
  }
}

function applyToDisk<M>(target: FaultTarget<M>, fault: FaultOf<'diskStall' | 'diskFull' | 'diskError' | 'diskCorrupt'>): void {
  const { disk, random } = target.processNamed(fault.args.process);
  switch (fault.kind) {
    case 'diskStall':
      return disk.stall(fault.args.forMs);
    case 'diskFull':
      return target.after(fault.args.forMs, disk.fill());
    case 'diskError':
      return disk.fail(fault.args.op, fault.args.count);
    case 'diskCorrupt':
      disk.corrupt(random);
      return;
    default:
      return assertNever(fault);
  }
}

type LinkFault = FaultOf<'partition' | 'cut' | 'mute' | 'loss' | 'duplicate' | 'reorder' | 'slow'>;

function conditionOf<M>(target: FaultTarget<M>, fault: LinkFault): LinkCondition {
  const idOf = (name: string): number => target.processNamed(name).id;
  switch (fault.kind) {
    case 'partition': {
      const side = new Set(fault.args.side.map(idOf));
      return { isCut: true, applies: (from, to) => side.has(from) !== side.has(to) };
    }
    case 'cut': {
      const [cutFrom, cutTo] = [idOf(fault.args.from), idOf(fault.args.to)];
      return { isCut: true, applies: (from, to) => from === cutFrom && to === cutTo };
    }
    case 'mute': {
      const id = idOf(fault.args.process);
      const isOut = fault.args.way === 'out';
      return { isCut: true, applies: (from, to) => (isOut ? from : to) === id };
    }
    case 'slow': {
      const id = idOf(fault.args.process);
      return { slowBy: fault.args.factor, applies: (from, to) => from === id || to === id };
    }
    case 'loss':
      return { loss: chanceOf(fault), applies: everywhere };
    case 'duplicate':
      return { duplicate: chanceOf(fault), applies: everywhere };
    case 'reorder':
      return { reorder: chanceOf(fault), applies: everywhere };
    default:
      return assertNever(fault);
  }
}

function everywhere(): boolean {
  return true;
}

function chanceOf(fault: FaultOf<'loss' | 'duplicate' | 'reorder'>): number {
  const { rate } = fault.args;
  if (!(rate >= 0 && rate <= 1)) {
    throw new DaosError('INVAL', `fault ${fault.kind} at ${fault.at} ms: rate ${rate} is no chance`);
  }
  return rate;
}
