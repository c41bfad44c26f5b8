import { Cond, QueryFlag, isDaosError, type Iod, type KeyFlavour, type Recx } from '@daos/common';

import type { DtxHandle, VosPage, VosQuery } from '../../src/index.js';
import { array, single, unitOid } from '../fixture.js';
import { EPOCH_NEWEST, OBJECTS, type Context } from './context.js';
import { Mismatch } from './history.js';
import type { Model } from './model/model.js';
import { compareKeys } from './model/tree.js';
import { INDEX_LIMIT } from './model/values.js';
import { shownPieces, tellPieces, wantedPieces } from './pieces.js';
import { pick, show, showIod } from './values.js';
import type { InTransaction } from './writes.js';

const ANCHOR_BYTES_MAX = 104;

/** Questions to VOS whose answers the model knows. */
export class Reads {
  constructor(private readonly context: Context) {}

  /** `within`: what a transaction under way sees, its own modifications among it. */
  async fetch(within?: InTransaction): Promise<void> {
    const { context } = this;
    const { random, flavours } = context;
    const id = context.pickObject();
    const epoch = within?.handle.epoch ?? context.readEpoch();
    const dkey = pick(random, context.dkeys);
    const akey = pick(random, context.akeys);
    const flags = pick(random, [0, 0, 0, Cond.DKEY_FETCH, Cond.AKEY_FETCH]);
    const lo = random.below(INDEX_LIMIT / 2);
    const iod = random.below(2) === 0 ? single(akey, 0) : array(akey, 0, [lo, 1 + random.below(INDEX_LIMIT / 2)]);
    const sizeOnly = random.below(8) === 0;
    context.note(`fetch o${id} @${epoch} flags ${flags} d=${show(dkey)} ${showIod(iod)}${within ? ` in transaction ${within.tx}` : ''}`);
    const handle = within?.handle ?? context.maybeReader(epoch);
    const request = { oid: unitOid(id), flavours, epoch, flags, dkey, iods: [iod], sizeOnly };
    await this.ask(
      'fetch',
      handle,
      async () => {
        const [found] = await context.container.fetch(request, handle);
        return shownPieces(found, iod, sizeOnly, context.aggregated);
      },
      (model) =>
        model.as(within?.tx ?? 0, () => {
          const { dkey: hasDkey, akey: hasAkey, pieces } = model.fetch(id, dkey, iod, epoch);
          if ((flags === Cond.DKEY_FETCH && !hasDkey) || (flags === Cond.AKEY_FETCH && !hasAkey)) return 'NONEXIST';
          return wantedPieces(pieces, iod, sizeOnly, context.aggregated);
        }),
    );
  }

  async list(): Promise<void> {
    const { context } = this;
    const { random, container, flavours } = context;
    const id = context.pickObject();
    const epoch = context.readEpoch();
    const epr = { lo: 0n, hi: epoch };
    const oid = unitOid(id);
    const limit = 1 + random.below(4);
    const common = { oid, flavours, epr, limit };
    const dkey = pick(random, context.dkeys);
    const akey = pick(random, context.akeys);
    const isFromKey = random.below(2) === 0;
    const kind = pick(random, ['dkeys', 'akeys', 'objects', 'recxs', 'recxs'] as const);
    const descending = random.below(2) === 0;
    context.note(
      `list ${kind} o${id} @${epoch} d=${show(dkey)} a=${show(akey)}${isFromKey ? ' from the key' : ''}${descending ? ' descending' : ''}`,
    );
    const handle = context.maybeReader(epoch);
    switch (kind) {
      case 'dkeys': {
        const keys = (): Uint8Array[] => {
          const start = isFromKey ? container.keyToAnchor({ oid, flavours, dkey }) : undefined;
          return pages((anchor) => container.listDkeys(withAnchor(common, anchor), handle), start);
        };
        return this.askKeys(kind, handle, keys, (model) => model.listDkeys(id, epoch), flavours.dkey, isFromKey ? dkey : undefined);
      }
      case 'akeys': {
        const keys = (): Uint8Array[] => {
          const start = isFromKey ? container.keyToAnchor({ oid, flavours, dkey, akey }) : undefined;
          return pages((anchor) => container.listAkeys({ ...withAnchor(common, anchor), dkey }, handle), start);
        };
        return this.askKeys(kind, handle, keys, (model) => model.listAkeys(id, dkey, epoch), flavours.akey, isFromKey ? akey : undefined);
      }
      case 'objects':
        return this.ask(
          kind,
          handle,
          () => {
            const found = pages((anchor) => container.listObjects(epr, limit, anchor, handle));
            return found.map(({ oid: { lo } }) => Number(lo)).sort();
          },
          (model) => model.listObjects(epoch).sort(),
        );
      case 'recxs':
        return this.ask(
          kind,
          handle,
          () => {
            const found = pages((anchor) => container.listRecxs({ ...withAnchor(common, anchor), dkey, akey, descending }, handle));
            const seen = found.map(({ recx: { idx, nr }, epoch: e }) => ({
              lo: Number(idx),
              hi: Number(idx + nr) - 1,
              epoch: e,
              data: undefined,
            }));
            return tellPieces(descending ? seen.reverse() : seen, context.aggregated);
          },
          (model) => {
            const pieces = [array(akey, 0, [0, INDEX_LIMIT]), single(akey, 0)].flatMap((iod) => model.fetch(id, dkey, iod, epoch).pieces);
            return tellPieces(
              pieces.map((piece) => ({ ...piece, data: undefined })),
              context.aggregated,
            );
          },
        );
    }
  }

  async query(): Promise<void> {
    const { context } = this;
    const { random, flavours } = context;
    const id = context.pickObject();
    let flags: number = pick(random, [QueryFlag.MAX, QueryFlag.MIN]);
    if (flavours.dkey === 'uint64' && random.below(3) > 0) flags |= QueryFlag.DKEY;
    if (flavours.akey === 'uint64' && random.below(3) > 0) flags |= QueryFlag.AKEY;
    if (random.below(3) > 0 || !(flags & (QueryFlag.DKEY | QueryFlag.AKEY))) flags |= QueryFlag.RECX;
    const epoch = context.readEpoch();
    const request: VosQuery = {
      oid: unitOid(id),
      flavours,
      epoch,
      flags,
      dkey: pick(random, context.dkeys),
      akey: pick(random, context.akeys),
    };
    context.note(`query o${id} @${epoch} flags ${flags} d=${show(request.dkey)} a=${show(request.akey)}`);
    const handle = context.maybeReader(epoch);
    await this.ask(
      'query',
      handle,
      () => {
        const { dkey, akey, recx, maxWrite } = context.container.queryKey(request, handle);
        return [show(dkey), show(akey), ...this.edgeOf(recx, flags), context.tellWrite(maxWrite)];
      },
      (model) => {
        const found = model.query(id, request);
        if (!found) return 'NONEXIST';
        return [show(found.dkey), show(found.akey), ...this.edgeOf(found.recx, flags), context.tellWrite(model.maxWrite(id))];
      },
    );
  }

  /** Where the first or last extent begins and ends; where aggregation may have joined it with others, its outer end. */
  private edgeOf(recx: Recx | undefined, flags: number): unknown[] {
    if (!recx || this.context.aggregated === 0n) return [recx?.idx, recx?.nr];
    return [flags & QueryFlag.MAX ? recx.idx + recx.nr : recx.idx];
  }

  private async ask(what: string, handle: DtxHandle | undefined, look: () => unknown, want: (model: Model) => unknown): Promise<void> {
    const { context } = this;
    let got: unknown;
    try {
      got = await look();
    } catch (error) {
      if (context.isFault(error)) return;
      // what a failed write has lost does not match its checksums, until the index knows
      if (error instanceof Mismatch && context.world.isDataLost && context.history.unacknowledged.length > 0) return;
      if (handle && isDaosError(error, 'INPROGRESS', 'TX_RESTART') && (context.isHindered || context.world.isIndexDown)) return;
      if (!isDaosError(error, 'NONEXIST')) throw error;
      got = 'NONEXIST';
    }
    const { history, world } = context;
    if (world.isDataLost && history.unacknowledged.length > 0) return;
    if (world.isIndexDown) history.answerOfRuin(what, got, want);
    else history.answer(what, got, want);
  }

  private askKeys(
    what: string,
    handle: DtxHandle | undefined,
    look: () => Uint8Array[],
    want: (model: Model) => Uint8Array[],
    flavour: KeyFlavour,
    from: Uint8Array | undefined,
  ): Promise<void> {
    if (flavour !== 'hashed') {
      const behind = (keys: Uint8Array[]): Uint8Array[] => keys.filter((key) => !from || compareKeys(key, from, flavour) >= 0);
      return this.ask(
        what,
        handle,
        () => look().map(show),
        (model) => behind(want(model).sort((a, b) => compareKeys(a, b, flavour))).map(show),
      );
    }
    if (from === undefined)
      return this.ask(
        what,
        handle,
        () => look().map(show).sort(),
        (model) => want(model).map(show).sort(),
      );
    // the order means nothing, so a start in the middle shows some of them
    let shown: string[] = [];
    return this.ask(
      what,
      handle,
      () => {
        shown = look().map(show);
        return [new Set(shown).size, 0, shown.includes(show(from)) ? shown[0] : ''];
      },
      (model) => {
        const all = want(model).map(show);
        return [shown.length, shown.filter((key) => !all.includes(key)).length, all.includes(show(from)) ? show(from) : ''];
      },
    );
  }
}

/**
 * All that can be seen at some epochs, and how far transactions are: what tells one state of a container from
 * another.
 */
export async function observe(context: Context, epochs: readonly bigint[]): Promise<string[]> {
  const { container, transactions } = context;
  while (!container.dtxReindexCommitted());
  const states = transactions.map(({ tx, id }) => `${tx} ${stateOf(() => container.dtxCheck(id).state)}`);
  return [...states, ...(await observeValues(context, epochs))];
}

/** What `observe` should see, row by row. */
export function* expected(context: Context, epochs: readonly bigint[], model: Model): Generator<string> {
  for (const { tx } of context.transactions) yield `${tx} ${model.stateOf(tx)}`;
  yield* expectedValues(context, epochs, model);
}

/** All that can be seen at some epochs. */
export async function observeValues(context: Context, epochs: readonly bigint[]): Promise<string[]> {
  const { container, flavours, dkeys, akeys, aggregated } = context;
  const seen: string[] = [];
  const iods = akeys.flatMap(iodsOf);
  for (let id = 0; id < OBJECTS; id++) {
    const oid = unitOid(id);
    seen.push(`o${id} ${context.tellWrite(container.queryKey({ oid, flavours, epoch: EPOCH_NEWEST, flags: 0 }).maxWrite)}`);
    for (const epoch of epochs) {
      for (const dkey of dkeys) {
        const found = await container.fetch({ oid, flavours, epoch, flags: 0, dkey, iods });
        const at = `o${id} @${epoch} ${show(dkey)}`;
        seen.push(...found.map((each, i) => `${at} ${i >> 1} ${shownPieces(each, iods[i] as Iod, false, aggregated).join()}`));
        const page = container.listAkeys({ oid, flavours, epr: { lo: 0n, hi: epoch }, limit: 100, dkey });
        seen.push(`${at} ${page.items.map(show).sort().join()}`);
      }
    }
  }
  return seen;
}

/** What `observeValues` should see, row by row. */
export function* expectedValues(context: Context, epochs: readonly bigint[], model: Model): Generator<string> {
  const { dkeys, akeys, aggregated } = context;
  const iods = akeys.flatMap(iodsOf);
  for (let id = 0; id < OBJECTS; id++) {
    yield `o${id} ${context.tellWrite(model.maxWrite(id))}`;
    for (const epoch of epochs) {
      for (const dkey of dkeys) {
        const at = `o${id} @${epoch} ${show(dkey)}`;
        for (const [i, iod] of iods.entries())
          yield `${at} ${i >> 1} ${wantedPieces(model.fetch(id, dkey, iod, epoch).pieces, iod, false, aggregated).join()}`;
        yield `${at} ${model.listAkeys(id, dkey, epoch).map(show).sort().join()}`;
      }
    }
  }
}

function stateOf(look: () => string): string {
  try {
    return look();
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST')) throw error;
    return 'none';
  }
}

function iodsOf(akey: Uint8Array): Iod[] {
  return [single(akey, 0), array(akey, 0, [0, INDEX_LIMIT])];
}

function pages<T>(next: (anchor: Uint8Array | undefined) => VosPage<T>, start?: Uint8Array): T[] {
  const all: T[] = [];
  let anchor = start;
  do {
    const page = next(anchor);
    all.push(...page.items);
    anchor = page.next;
    if (anchor && anchor.length > ANCHOR_BYTES_MAX) throw new Mismatch(`anchor: ${anchor.length} bytes`);
  } while (anchor);
  return all;
}

function withAnchor<T extends object>(params: T, anchor: Uint8Array | undefined): T & { anchor?: Uint8Array } {
  return anchor ? { ...params, anchor } : { ...params };
}
