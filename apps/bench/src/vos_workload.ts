import { EPOCH_MAX, IodType, QueryFlag, type Iod, type KeyFlavour, type UnitOid } from '@daos/common';
import { AggregateFlag, type KeyFlavours, type VosContainer, type VosFetchedIod, type VosLoan, type VosPool } from '@daos/vos';

import { ROUND_MS, measureInTurns, type MeasuredInTurns, type Round } from './measure/in_turns.js';
import { LatencyRecorder, measure, measureSync, type MeasureLimits, type Measured } from './measure/latency.js';
import type { PerfCommand } from './measure/perf_command.js';
import { fillValue, verifyValue } from './measure/stamp.js';
import type { VosReference } from './references/vos_reference.js';

const PAGE_ENTRIES = 1024;
/** Commands that can be made again and again, so that they are measured in rounds. */
const REPEATABLE = 'UFVQ';
/** Parts of the index and of the data file that repetitions may fill: large values need many for some rounds. */
const REPETITIONS_INDEX = 1 / 8;
const REPETITIONS_FILE = 1 / 2;
/** What a small value takes of the index, roughly. */
const INDEX_BYTES_PER_VALUE = 256;

export interface VosWorkloadOptions {
  readonly scm: number;
  readonly nvme: number;
  readonly objects: number;
  readonly dkeys: number;
  readonly akeys: number;
  readonly values: number;
  readonly size: number;
  readonly array?: boolean | string;
  readonly integerDkeys?: boolean;
  readonly constantAkey?: boolean;
  readonly inFlight: number;
}

/** Objects, dkeys, akeys and values that a command works on: all, or as many as it names. */
type Scope = Pick<VosWorkloadOptions, 'objects' | 'dkeys' | 'akeys' | 'values'>;

function scopeOf(command: PerfCommand, options: VosWorkloadOptions): Scope {
  const part = (wanted: number | undefined, all: number): number => Math.min(wanted ?? all, all);
  return {
    objects: part(command.objects, options.objects),
    dkeys: part(command.dkeys, options.dkeys),
    akeys: part(command.akeys, options.akeys),
    values: part(command.values, options.values),
  };
}

/** What the commands of `vos_perf` do to a container. */
export class VosWorkload {
  /** What the running command works on. */
  private scope: Scope;
  private readonly dkeys: readonly Uint8Array[];
  private readonly akeys: readonly Uint8Array[];
  private readonly oids: readonly UnitOid[];
  private readonly flavours: KeyFlavours;
  private readonly value: Buffer;
  /** Used again, as a server does that receives values: fresh memory for each would cost more than storing it. */
  private readonly spareValues: Buffer[] = [];
  private readonly random: boolean;
  private readonly stride: number;
  private readonly newest: Float64Array;
  private readonly loans: VosLoan[] = [];
  private epoch = 1n;

  /** Epochs up to this one were aggregated or discarded. */
  private settledTo = 0n;

  constructor(
    private readonly pool: VosPool,
    private readonly container: VosContainer,
    private readonly options: VosWorkloadOptions,
  ) {
    const { objects, dkeys, akeys } = options;
    this.scope = options;
    const dkeyFlavour: KeyFlavour = options.integerDkeys ? 'uint64' : 'hashed';
    this.flavours = { dkey: dkeyFlavour, akey: 'hashed' };
    this.dkeys = Array.from({ length: dkeys }, (_, i) => (options.integerDkeys ? numberKey(i) : Buffer.from(`blade${i}`)));
    this.akeys = Array.from({ length: akeys }, (_, i) => Buffer.from(options.constantAkey ? 'akey' : `akey-${i}`));
    this.oids = Array.from({ length: objects }, (_, i) => ({ oid: { hi: 1n << 32n, lo: BigInt(i + 1) }, shard: 0, layoutVersion: 1 }));
    this.value = fillValue(Buffer.alloc(options.size), 0);
    this.random = options.array === 'R';
    this.stride = strideOf(options.values);
    this.newest = new Float64Array(objects * dkeys * akeys).fill(-1);
  }

  /** Runs a command for its figure: again and again, in turns with the reference, when it can be repeated. */
  async measure(command: PerfCommand, reference?: VosReference): Promise<MeasuredInTurns> {
    const referenceRound = reference && (isWrite(command) ? reference.updates : reference.fetches);
    if (!REPEATABLE.includes(command.letter)) {
      const theirs = await referenceRound?.();
      return { ...(await this.run(command)), referenceOpsPerSecond: theirs && theirs.operations / theirs.seconds };
    }
    const operationsMax = command.letter === 'U' ? this.updatesThatFit() : Infinity;
    const round = (latency: LatencyRecorder, before: number): Promise<Round> =>
      this.run(command, { latency, secondsMin: ROUND_MS / 1000, countMax: operationsMax - before });
    return measureInTurns(round, referenceRound, operationsMax);
  }

  async run(command: PerfCommand, limits: MeasureLimits = {}): Promise<Measured> {
    const { letter, iterations, parameters } = command;
    const { inFlight } = this.options;
    const { objects, dkeys, akeys, values } = (this.scope = scopeOf(command, this.options));
    const total = objects * dkeys * akeys * values;
    const count = total * iterations;
    if (command.verbose) process.stderr.write(`${letter}: ${total} operations, ${iterations} times\n`);
    switch (letter) {
      case 'U':
        return measure(count, inFlight, (i) => this.update(i % total), limits);
      case 'F':
        return measureSync(count, (i) => this.fetch(i % total), limits);
      case 'V':
        return measureSync(count, (i) => this.verify(i % total), limits);
      case 'Q':
        return measureSync(objects * dkeys * iterations, (i) => this.query(i), limits);
      case 'P':
        return this.punch(parameters.includes('d'), inFlight);
      case 'A':
        return this.aggregate(parameters);
      case 'D':
        return this.timed(() => this.container.discard({ lo: 1n, hi: EPOCH_MAX }));
      case 'G':
        return this.collectGarbage();
      default:
        return this.iterate(iterations);
    }
  }

  /** Updates beyond what was asked for are made only as long as they leave space to the other commands. */
  private updatesThatFit(): number {
    const { scm, nvme, size } = this.options;
    const inIndex = (scm * REPETITIONS_INDEX) / (INDEX_BYTES_PER_VALUE + (nvme > 0 && size >= 4096 ? 0 : size));
    const inFile = nvme > 0 && size >= 4096 ? (nvme * REPETITIONS_FILE) / size : Infinity;
    return Math.floor(Math.min(inIndex, inFile));
  }

  private async update(number: number): Promise<void> {
    const { object, dkey, akey, value } = this.position(number);
    if (this.options.size < 16) return this.write(object, dkey, akey, value, this.value);
    this.stamp(object, dkey, akey, number);
    const data = fillValue(this.spareValues.pop() ?? Buffer.from(this.value), number);
    await this.write(object, dkey, akey, value, data);
    this.spareValues.push(data);
  }

  private write(object: number, dkey: number, akey: number, value: number, data: Buffer): Promise<void> {
    return this.container.update({
      oid: this.oids[object] as UnitOid,
      flavours: this.flavours,
      epoch: ++this.epoch,
      flags: 0,
      dkey: this.dkeys[dkey] as Uint8Array,
      iods: [this.iod(akey, value)],
      values: [data],
    });
  }

  /** What was fetched is valid until the next fetch: its buffers go back then. */
  private fetch(number: number): VosFetchedIod[] | Promise<VosFetchedIod[]> {
    const { object, dkey, akey, value } = this.position(number);
    const { loans } = this;
    for (let loan = loans.pop(); loan; loan = loans.pop()) loan.release();
    return this.container.fetch({
      loans,
      oid: this.oids[object] as UnitOid,
      flavours: this.flavours,
      epoch: EPOCH_MAX,
      flags: 0,
      dkey: this.dkeys[dkey] as Uint8Array,
      iods: [this.iod(akey, value)],
    });
  }

  private async verify(number: number): Promise<void> {
    const { object, dkey, akey } = this.position(number);
    const [found] = await this.fetch(number);
    const data = found?.pieces[0]?.data;
    if (data?.length !== this.options.size)
      throw new Error(`value ${number}: ${data?.length ?? 0} of ${this.options.size} bytes were returned`);
    const expected = this.options.array ? number : (this.newest[this.keyIndex(object, dkey, akey)] as number);
    if (this.options.size >= 16 && !verifyValue(data, expected)) throw new Error(`value ${number}: data mismatch`);
  }

  private query(number: number): void {
    const { objects, dkeys } = this.scope;
    const dkey = this.dkeys[Math.floor(number / objects) % dkeys] as Uint8Array;
    const oid = this.oids[number % objects] as UnitOid;
    if (this.options.integerDkeys) {
      this.container.queryKey({ oid, flavours: this.flavours, epoch: EPOCH_MAX, flags: QueryFlag.MAX | QueryFlag.DKEY });
    } else if (this.options.array) {
      const flags = QueryFlag.MAX | QueryFlag.RECX;
      this.container.queryKey({ oid, flavours: this.flavours, epoch: EPOCH_MAX, flags, dkey, akey: this.akeys[0] as Uint8Array });
    } else this.container.queryKey({ oid, flavours: this.flavours, epoch: EPOCH_MAX, flags: 0 });
  }

  /** Lists all that the objects hold; an operation is an entry. */
  private iterate(iterations: number): Measured {
    const latency = new LatencyRecorder();
    const started = performance.now();
    const epr = { lo: 0n, hi: EPOCH_MAX };
    let operations = 0;
    const pages = <T>(list: (anchor: { anchor?: Uint8Array }) => { items: readonly T[]; next: Uint8Array | undefined }): T[] => {
      const all: T[] = [];
      let anchor: Uint8Array | undefined;
      do {
        const begun = performance.now();
        const page = list(anchor ? { anchor } : {});
        latency.add(((performance.now() - begun) * 1000) / Math.max(1, page.items.length));
        operations += page.items.length;
        all.push(...page.items);
        anchor = page.next;
      } while (anchor);
      return all;
    };
    for (let i = 0; i < iterations; i++) {
      for (const oid of this.oids.slice(0, this.scope.objects)) {
        const common = { oid, flavours: this.flavours, epr, limit: PAGE_ENTRIES };
        for (const dkey of pages((anchor) => this.container.listDkeys({ ...common, ...anchor }))) {
          for (const akey of pages((anchor) => this.container.listAkeys({ ...common, ...anchor, dkey }))) {
            pages((anchor) => this.container.listRecxs({ ...common, ...anchor, dkey, akey }));
          }
        }
      }
    }
    return { operations, seconds: (performance.now() - started) / 1000, latency };
  }

  private punch(wholeDkeys: boolean, inFlight: number): Promise<Measured> {
    const { objects, dkeys, akeys } = this.scope;
    const count = wholeDkeys ? objects * dkeys : objects * dkeys * akeys;
    return measure(count, inFlight, (i) => {
      const oid = this.oids[i % objects] as UnitOid;
      const at = Math.floor(i / objects);
      const common = { oid, flavours: this.flavours, epoch: ++this.epoch, flags: 0 };
      if (wholeDkeys) return this.container.punch({ ...common, dkey: this.dkeys[at] as Uint8Array });
      const dkey = this.dkeys[Math.floor(at / akeys)] as Uint8Array;
      return this.container.punch({ ...common, dkey, akeys: [this.akeys[at % akeys] as Uint8Array] });
    });
  }

  /** Aggregates all that was written; an operation is a modification since the last time. */
  private aggregate(parameters: readonly string[]): Promise<Measured> {
    const full = parameters.includes('f');
    const flags = (full ? AggregateFlag.FORCE_SCAN : 0) | (parameters.includes('m') ? AggregateFlag.FORCE_MERGE : 0);
    if (full) this.settledTo = 0n;
    return this.timed(() => this.container.aggregate({ lo: 0n, hi: this.epoch }, { flags }));
  }

  /** Waits until all that was deleted is removed; an operation is an object, a key or a value. */
  private async collectGarbage(): Promise<Measured> {
    const freed = (): number => Object.values(this.pool.gcStatistics()).reduce((sum, count) => sum + count, 0);
    this.pool.gcReset();
    return this.timed(() => this.pool.settled(), freed);
  }

  private async timed(action: () => Promise<unknown>, count?: () => number): Promise<Measured> {
    const written = Number(this.epoch - this.settledTo);
    const latency = new LatencyRecorder();
    const started = performance.now();
    await action();
    const seconds = (performance.now() - started) / 1000;
    if (!count) this.settledTo = this.epoch;
    const operations = count ? count() : written;
    latency.add((seconds * 1e6) / Math.max(1, operations));
    return { operations, seconds, latency };
  }

  private iod(akey: number, value: number): Iod {
    const { size, array, values } = this.options;
    if (!array) return { akey: this.akeys[akey] as Uint8Array, type: IodType.SINGLE, size, recxs: [] };
    const slot = this.random ? (value * this.stride) % values : value;
    const recx = { idx: BigInt(slot * size), nr: BigInt(size) };
    return { akey: this.akeys[akey] as Uint8Array, type: IodType.ARRAY, size: 1, recxs: [recx] };
  }

  /** Loop order, slowest first: dkey, akey, value, object. */
  private position(number: number): { object: number; dkey: number; akey: number; value: number } {
    const { objects, values, akeys } = this.scope;
    let rest = Math.floor(number / objects);
    const value = rest % values;
    rest = Math.floor(rest / values);
    return { object: number % objects, value, akey: rest % akeys, dkey: Math.floor(rest / akeys) };
  }

  private stamp(object: number, dkey: number, akey: number, number: number): void {
    this.newest[this.keyIndex(object, dkey, akey)] = number;
  }

  private keyIndex(object: number, dkey: number, akey: number): number {
    return (object * this.options.dkeys + dkey) * this.options.akeys + akey;
  }
}

export function isWrite({ letter }: PerfCommand): boolean {
  return 'UPADG'.includes(letter);
}

/** Steps of this width around the values of an akey meet each of them once, in an order that looks like chance. */
function strideOf(values: number): number {
  const gcd = (a: number, b: number): number => (b === 0 ? a : gcd(b, a % b));
  let stride = Math.max(1, Math.floor(values * 0.618));
  while (gcd(stride, values) !== 1) stride++;
  return stride;
}

function numberKey(i: number): Buffer {
  const key = Buffer.alloc(8);
  key.writeBigUInt64LE(BigInt(i));
  return key;
}
