import type { Container, OpOptions, Tx } from '@daos/client';
import type { Epoch, ObjectId } from '@daos/common';
import type { Random } from '@daos/gurt';

import { differenceOf, lossOf, stateAfter, type State, type View } from './model.js';
import { Generator, send, textOf, type Modification } from './modification.js';
import { independentOf, withoutNestedPunches } from './previous_release.js';
import { openWithout, readView, type Shards } from './reader.js';

/** Of an object, in the report of a difference. */
const OPERATIONS_SHOWN_MAX = 12;

/** What the simulation or the thrasher provides. */
export interface Harness {
  readonly random: Random;
  /** For each call. */
  options(): OpOptions;
  /** Whether this client is of the previous release. */
  readonly isPreviousClient: boolean;
  hasPreviousEngine(): boolean;
  /** The error for a difference from the model. */
  wrongData(message: string): Error;
  /** Reports a difference that the previous release may have caused. */
  inherited(message: string): void;
}

/** An object after some operation. */
export interface Version {
  readonly state: State;
  readonly operations: number;
  /** If the previous release may have damaged it, only the writes after this stamp have to be intact. */
  readonly suspectUntilStamp: number | undefined;
}

export interface Snapshot {
  readonly epoch: Epoch;
  /** For each object, the versions that it may show. The first read decides. */
  readonly candidates: Map<RawObject, readonly Version[]>;
}

/**
 * An object with one writer, and its model. Its calls run one after another. An operation that has failed may still take effect, so the next
 * call first repeats it: it is idempotent, and once it is acknowledged the model is exact again.
 */
export class RawObject {
  /** The last one that was acknowledged. */
  version: Version = { state: new Map(), operations: 0, suspectUntilStamp: undefined };
  /** Each collects the versions that are sent while a snapshot is being created. */
  readonly watchers = new Set<Version[]>();
  private pending: { readonly modifications: readonly Modification[]; readonly version: Version } | undefined;
  private readonly generator: Generator;
  private readonly history: string[] = [];
  private queue: Promise<unknown> = Promise.resolve();

  /** `isGuarded`: it gets none of the transactions that the previous release gets wrong while that runs, and so is never suspect. */
  constructor(
    private readonly harness: Harness,
    readonly oid: ObjectId,
    readonly className: string,
    private readonly isGuarded: boolean,
  ) {
    this.generator = new Generator(harness.random);
  }

  get possibleVersions(): Version[] {
    return this.pending ? [this.version, this.pending.version] : [this.version];
  }

  /** A random transaction, or one modification without a transaction. */
  modify(container: Container): Promise<void> {
    return this.inTurn(container, () => {
      const chosen = this.generator.next();
      if (this.isGuarded && this.isAtRisk) return this.begin(container, independentOf(chosen));
      return this.begin(container, this.harness.hasPreviousEngine() ? withoutNestedPunches(chosen) : chosen);
    });
  }

  /** Writes twice to each akey that is punched: a punch that is stored wrongly may take later writes with it. */
  refill(container: Container): Promise<void> {
    return this.inTurn(container, async () => {
      const { generator } = this;
      const keys = generator.shape.dkeys.flatMap((dkey) => generator.shape.akeys.map((akey) => ({ dkey, akey })));
      const punched = keys.filter(({ dkey, akey }) => !this.version.state.has(`${dkey}/${akey}`));
      for (const key of [...punched, ...punched]) await this.begin(container, [generator.write(key)]);
    });
  }

  /** Compares the present or a snapshot with the model, once without each of the sets of shards. */
  check(container: Container, losses: readonly Shards[], snapshot?: Snapshot): Promise<void> {
    return this.inTurn(container, async () => {
      for (const hidden of losses) {
        const place = snapshot ? `snapshot ${snapshot.epoch}` : 'the present';
        const subject = `${this.className} object ${this.oid.hi}.${this.oid.lo} in ${place} without the shards [${hidden}]`;
        const candidates = snapshot?.candidates.get(this) ?? [this.version];
        const view = await this.read(container, hidden, snapshot).catch((error: unknown) => {
          if (!/DER_DATA_LOSS/.test(String(error)) || candidates.every((one) => one.suspectUntilStamp === undefined)) throw error;
          this.harness.inherited(`${subject}: ${String(error)}`);
        });
        if (!view) continue;
        const matching = candidates.filter(({ state }) => differenceOf(state, view) === undefined);
        if (matching.length === 0) this.judge(subject, candidates, view);
        else if (candidates.every((one) => one.suspectUntilStamp === undefined)) snapshot?.candidates.set(this, matching);
      }
    });
  }

  /** Resolves when the calls so far have ended. */
  async idle(): Promise<void> {
    await this.queue;
  }

  private get isAtRisk(): boolean {
    return this.className.startsWith('EC') && (this.harness.isPreviousClient || this.harness.hasPreviousEngine());
  }

  private read(container: Container, hidden: Shards, snapshot: Snapshot | undefined): Promise<View> {
    const tx = snapshot && container.txOpenSnap(snapshot.epoch);
    return readView(openWithout(container, this.oid, hidden), this.generator.shape, tx, this.harness.options());
  }

  private judge(subject: string, candidates: readonly Version[], view: View): void {
    const excused = candidates.find(
      ({ state, suspectUntilStamp }) => suspectUntilStamp !== undefined && lossOf(state, view, suspectUntilStamp) === undefined,
    );
    const { state, operations, suspectUntilStamp } = excused ?? (candidates.at(-1) as Version);
    const suspicion = suspectUntilStamp === undefined ? '' : `; the previous release ran until write #${suspectUntilStamp}`;
    const shown = this.history.slice(Math.max(0, operations - OPERATIONS_SHOWN_MAX), operations);
    const message = [`${subject}: ${differenceOf(state, view)}${suspicion}. Its last operations:`, ...shown].join('\n    ');
    if (!excused) throw this.harness.wrongData(message);
    this.harness.inherited(message);
  }

  private inTurn(container: Container, work: () => Promise<void>): Promise<void> {
    const turn = this.queue.then(() => this.finishPending(container)).then(work);
    this.queue = turn.catch(() => undefined);
    return turn;
  }

  private begin(container: Container, modifications: readonly Modification[]): Promise<void> {
    const { state, suspectUntilStamp } = this.version;
    const isPunched = modifications.some(({ kind }) => kind === 'punchObject');
    const earlier = isPunched ? undefined : suspectUntilStamp;
    const isSuspect = this.isAtRisk && (independentOf(modifications).length < modifications.length || suspectUntilStamp !== undefined);
    const version: Version = {
      state: stateAfter(state, modifications),
      operations: this.history.push(modifications.map(textOf).join(', ')),
      suspectUntilStamp: isSuspect ? this.generator.lastStamp : earlier,
    };
    this.pending = { modifications, version };
    for (const watcher of this.watchers) watcher.push(version);
    return this.finishPending(container);
  }

  private async finishPending(container: Container): Promise<void> {
    if (!this.pending) return;
    const { modifications, version } = this.pending;
    const [object, options] = [container.objOpen(this.oid, { mode: 'rw' }), this.harness.options()];
    const sendAll = async (tx: Tx | undefined): Promise<void> => {
      for (const modification of modifications) await send(object, tx, modification, options);
    };
    await (modifications.length === 1 ? sendAll(undefined) : container.runTx(sendAll, options));
    this.version = version;
    this.pending = undefined;
  }
}
