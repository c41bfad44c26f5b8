import { Cond, type DerName, type Epoch, type Iod } from '@daos/common';

import type { DtxHandle, IodChecksums, VosArrayRemove, VosPunch, VosUpdate } from '../../src/index.js';
import { single, unitOid } from '../fixture.js';
import type { Context, IssueOptions } from './context.js';
import type { Model } from './model/model.js';
import { INDEX_LIMIT } from './model/values.js';
import { SINGLE_BYTES_LATE, checksumsOf, pick, randomIod, randomValue, show, showIod, shuffled } from './values.js';

const FILE_BYTES_MIN = 4096;

/** A modification in a transaction. */
export interface InTransaction {
  readonly tx: number;
  readonly handle: DtxHandle;
  /** Made with the last modification: prepares the transaction, or commits it. */
  readonly end: 'none' | 'prepare' | 'commit';
  readonly dkey?: Uint8Array;
  /** Conditions that fail often. */
  readonly isPicky?: boolean;
  /** Small single values, and no conditions: what most clients write. */
  readonly isPlain?: boolean;
}

/** Updates, punches and removals, in and out of transactions. */
export class Writes {
  constructor(private readonly context: Context) {}

  async update(epoch: Epoch, within?: InTransaction): Promise<boolean> {
    const { context } = this;
    const { random, history } = context;
    const id = context.pickObject();
    const dkey = within?.dkey ?? context.pickDkey();
    const isPlain = within?.isPlain === true;
    const flags = isPlain ? 0 : this.updateFlags(within?.isPicky === true);
    const iods: Iod[] = [];
    const values: Uint8Array[] = [];
    const checksums: (IodChecksums | undefined)[] = [];
    for (const akey of shuffled(random, context.akeys).slice(0, 1 + random.below(2))) {
      const iod = isPlain
        ? single(akey, 1 + random.below(100))
        : randomIod(random, akey, context.akeys.indexOf(akey), flags, {
            isSmall: within?.handle.isReal === false,
            isOneKind: context.hasUpkeep,
            isRagged: context.hasLongPast,
          });
      const value = randomValue(random, iod);
      iods.push(iod);
      values.push(value);
      checksums.push(iod.size > 0 && random.below(2) === 0 ? checksumsOf(iod, value) : undefined);
    }
    // what was removed at an epoch is not written again at it
    if (!within && iods.some(({ akey }) => history.model.isRemovedAt(id, dkey, akey, epoch))) epoch = context.newEpoch();
    const request: VosUpdate = { oid: unitOid(id), flavours: context.flavours, epoch, flags, dkey, iods, values, checksums };
    const text = `update o${id} @${epoch} flags ${flags} d=${show(dkey)} ${iods.map(showIod).join(' ')}`;
    const isLate = fileBytesOf(iods, values) > context.world.lateBytes;
    if (isLate) await context.settle();
    if (!within) context.updates.push({ id, dkey, epoch });
    // every other large update has a part of its values written before it is made
    const intake = isLate && epoch % 2n === 0n ? context.container.intake?.(request) : undefined;
    intake?.received(SINGLE_BYTES_LATE);
    const update = (): Promise<void> => context.container.update({ ...request, intake }, within?.handle);
    return this.make(
      { text, epoch, isLate, within },
      intake ? () => update().finally(() => intake.release()) : update,
      (model) => model.update(id, request),
      (model, tx) => model.applyUpdate(id, request, tx),
    );
  }

  punch(epoch: Epoch, within?: InTransaction): Promise<boolean> {
    const { context } = this;
    const { random, flavours } = context;
    // often right on top of an update
    const updates = context.updates.filter(({ epoch: at }) => at > context.aggregated);
    const target = within || random.below(3) > 0 || updates.length === 0 ? undefined : pick(random, updates);
    epoch = target?.epoch ?? epoch;
    const id = target?.id ?? context.pickObject();
    const flags = random.below(within?.isPicky ? 2 : 4) === 0 ? Cond.PUNCH : 0;
    // the keys of a transaction of several are its own
    const level = within?.dkey ? 1 + random.below(7) : random.below(8);
    const dkey = within?.dkey ?? target?.dkey ?? pick(random, context.dkeys);
    const request: VosPunch = {
      oid: unitOid(id),
      flavours,
      epoch,
      flags,
      ...(level > 0 ? { dkey } : {}),
      ...(level > 2 ? { akeys: shuffled(random, context.akeys).slice(0, 1 + random.below(2)) } : {}),
    };
    const text = `punch o${id} @${epoch} flags ${flags} d=${show(request.dkey)} a=${request.akeys?.map(show).join() ?? '-'}`;
    return this.make(
      { text, epoch, isLate: false, within },
      () => context.container.punch(request, within?.handle),
      (model) => model.punch(id, request),
      (model, tx) => model.applyPunch(id, request, tx),
    );
  }

  /** Undoes versions of an extent. Only when no transaction is open: what they wrote is theirs. */
  async remove(): Promise<void> {
    const { context } = this;
    const { random, flavours } = context;
    if (context.open.length > 0) return;
    const id = context.pickObject();
    // arrays lie below every other akey; mostly all versions up to some epoch
    const arrays = context.akeys.filter((_, at) => at % 2 === 1);
    const from = random.below(2) === 0 ? 0 : random.below(context.newest);
    const to = from + 1 + random.below(context.newest);
    // what is aggregated is one version
    const aggregated = Number(context.aggregated);
    const epr = { lo: BigInt(from > aggregated ? from : 0), hi: BigInt(Math.max(to, aggregated)) };
    const recx = { idx: BigInt(random.below(INDEX_LIMIT / 2)), nr: BigInt(1 + random.below(INDEX_LIMIT / 3)) };
    const request: VosArrayRemove = {
      oid: unitOid(id),
      flavours,
      epr,
      dkey: pick(random, context.dkeys),
      akey: pick(random, arrays.length > 0 ? arrays : context.akeys),
      recx,
    };
    const text = `remove o${id} @${epr.lo}..${epr.hi} d=${show(request.dkey)} a=${show(request.akey)} ${recx.idx}+${recx.nr}`;
    await this.make(
      { text, epoch: epr.hi, isLate: false, within: undefined },
      () => context.container.arrayRemove(request),
      () => new Set(),
      (model) => model.applyRemove(id, request),
    );
  }

  private async make(
    { text, epoch, isLate, within }: { text: string; epoch: Epoch; isLate: boolean; within: InTransaction | undefined },
    run: () => Promise<void>,
    reasons: (model: Model) => Set<DerName>,
    apply: (model: Model, tx: number) => void,
  ): Promise<boolean> {
    const { context } = this;
    const tx = within?.tx ?? 0;
    context.note(tx === 0 ? text : `${text} in transaction ${tx}`);
    const change = {
      text,
      tx,
      epoch,
      apply: (model: Model): void => {
        model.as(tx, () => apply(model, tx));
        if (within && within.end !== 'none') model.prepare(tx);
        if (within?.end === 'commit') model.decide(tx, true);
      },
    };
    const options: IssueOptions = { isLate, mayWait: within !== undefined && within.handle.epoch < BigInt(context.newest) };
    return context.issue(run(), change, (model) => model.as(tx, () => reasons(model)), options);
  }

  private updateFlags(isPicky: boolean): number {
    const { random } = this.context;
    if (random.below(isPicky ? 2 : 4) > 0) return 0;
    return pick(random, [Cond.DKEY_INSERT, Cond.DKEY_UPDATE, Cond.AKEY_INSERT, Cond.AKEY_UPDATE, Cond.PER_AKEY]);
  }
}

function fileBytesOf(iods: readonly Iod[], values: readonly Uint8Array[]): number {
  let total = 0;
  iods.forEach((iod, i) => {
    const parts = iod.recxs.length > 0 ? iod.recxs.map(({ nr }) => Number(nr) * iod.size) : [values[i]?.length ?? 0];
    for (const bytes of parts) if (bytes >= FILE_BYTES_MIN) total += bytes;
  });
  return total;
}
