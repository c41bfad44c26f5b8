import { isDeepStrictEqual } from 'node:util';

import { DaosError, IodType, isDaosError, type Epoch, type Iod, type Recx } from '@daos/common';

import { bytesOf } from '../../ec/split.js';
import { PARITY_INDEX } from '../../ec/stripes.js';
import { ObjFlag } from '../../rpc.js';
import { fetchFrom, type ObjFetched, type ObjFetchOptions } from '../shard_fetch.js';
import type { DcObject } from '../object.js';
import type { TxRead } from '../tx/read_set.js';
import type { Erasure } from './erasure.js';
import { MemberRoute, type MemberLost } from './members.js';
import { askPicture, type ArrayPicture } from './picture.js';
import { Rebuilt, type KnownArray } from './rebuilt.js';
import { Scratch, allEnded } from './scratch.js';

/** Larger arrays get no memory before anybody knows how much of them is there. */
const SCRATCH_BYTES_MAX = 16 * 1024 * 1024;

/** Stripes that are encoded while somebody computes a cell: each is so once in a while. */
const TRIES_MAX = 10;

/** Reads the cells of one dkey as of one moment, and makes those that cannot be read from others. */
export class CellReader {
  readonly erasure: Erasure;
  private readonly group: number;
  private readonly scratch = new Scratch();

  /** `seen`: what the fetch depends on, in a transaction. */
  constructor(
    private readonly obj: DcObject,
    private readonly dkey: Uint8Array,
    private readonly options: ObjFetchOptions,
    private readonly seen: readonly TxRead[],
    private readonly lost: Map<number, MemberLost>,
  ) {
    this.erasure = obj.erasure as Erasure;
    this.group = obj.groupOf(dkey);
  }

  /** Goes on without a member. False when too many are lost. */
  lose(error: MemberLost): boolean {
    this.lost.set(error.member, error);
    return this.lost.size <= this.erasure.parityCells.length;
  }

  /** So many cells that all others follow from them. */
  cellsToRead(): number[] {
    const { dataCells, parityCells } = this.erasure;
    return [...dataCells, ...parityCells].filter((cell) => !this.isLost(cell)).slice(0, dataCells.length);
  }

  /** A cell that knows of all single values: the first, or one of parity. */
  holderOfSingles(): number {
    const holder = [0, ...this.erasure.parityCells].find((cell) => !this.isLost(cell));
    if (holder === undefined) throw new DaosError('DATA_LOSS', `too many shards of a group of ${this.obj.subject} cannot be read`);
    return holder;
  }

  /**
   * Values in the indices of the cell's shard. Arrays are good until `release`, and their holes hold anything. Throws `MemberLost` for a member
   * that was not known to be lost.
   */
  read(cell: number, iods: readonly Iod[]): Promise<readonly ObjFetched[]> {
    return this.isLost(cell) ? this.make(cell, iods) : this.fetch(cell, iods, this.options);
  }

  /** All reads have ended, and nobody looks at their arrays any more. */
  release(): void {
    this.scratch.release();
  }

  private isLost(cell: number): boolean {
    return this.lost.has(this.erasure.memberOf(this.dkey, cell));
  }

  private routeTo(cell: number): MemberRoute {
    const { obj, erasure, group, dkey } = this;
    return new MemberRoute(obj, erasure, group, erasure.memberOf(dkey, cell));
  }

  private fetch(cell: number, iods: readonly Iod[], options: ObjFetchOptions, flags = 0): Promise<ObjFetched[]> {
    const into = iods.map((iod) => {
      const bytes = iod.type === IodType.ARRAY && !options.sizeOnly ? bytesOf(iod) : 0;
      return bytes > 0 && bytes <= SCRATCH_BYTES_MAX ? this.scratch.take(bytes) : undefined;
    });
    return fetchFrom(this.obj, this.dkey, iods, into, options, { route: this.routeTo(cell), seen: this.seen, flags });
  }

  /**
   * What a lost data cell has: told and copied by a shard of parity, or computed. Meanwhile copies may become parity, and then take the place of
   * older parity: each part is what was told of, or all is asked anew.
   */
  private async make(cell: number, iods: readonly Iod[]): Promise<readonly ObjFetched[]> {
    for (let tries = 1; ; tries++) {
      try {
        return await this.makeOnce(cell, iods);
      } catch (error) {
        if (!isDaosError(error, 'FETCH_AGAIN')) throw error;
        if (tries < TRIES_MAX) continue;
        const detail = `cannot reconstruct a lost shard of ${this.obj.subject}: the surviving shards are inconsistent: ${error.detail}`;
        throw new DaosError('DATA_LOSS', detail, { cause: error });
      }
    }
  }

  private async makeOnce(cell: number, iods: readonly Iod[]): Promise<readonly ObjFetched[]> {
    const { erasure, options } = this;
    const teller = erasure.parityCells.find((one) => !this.isLost(one));
    if (teller === undefined) throw new DaosError('DATA_LOSS', `too many shards of a group of ${this.obj.subject} cannot be read`);
    const known = await this.ask(teller, cell, iods);
    const made = known.map((array) => new Rebuilt(erasure.stripes, cell, array));
    if (options.sizeOnly) return made.map((array) => array.found());
    const copied = made.filter(({ copies }) => copies.length > 0);
    if (copied.length > 0) {
      const copies = await this.fetch(
        teller,
        copied.map(({ copies: recxs, known: { iod, size } }) => ({ ...iod, size, recxs })),
        options,
      );
      // older copies show where newer ones have become parity
      const isAsTold = isDeepStrictEqual(await this.ask(teller, cell, iods), known);
      if (!isAsTold) throw new DaosError('FETCH_AGAIN', 'replicated extents were encoded into parity during the read');
      copied.forEach((array, i) => {
        array.takeCopies(copies[i] as ObjFetched);
      });
    }
    const epochs = new Set(made.flatMap(({ coded }) => [...coded.keys()]));
    for (const epoch of epochs) {
      await this.compute(
        cell,
        epoch,
        made.filter(({ coded }) => coded.has(epoch)),
      );
    }
    return made.map((array) => array.found(this.scratch.take));
  }

  private async ask(teller: number, cell: number, iods: readonly Iod[]): Promise<KnownArray[]> {
    const { obj, dkey, erasure, options, seen } = this;
    const asked = iods.map((iod) => ({ ...iod, recxs: iod.recxs.flatMap((recx) => [...erasure.stripes.seenAs(cell, recx)]) }));
    const told = await askPicture(obj, erasure, dkey, asked, this.routeTo(teller), { ...options, seen });
    return iods.map((iod, i) => ({ iod, ...(told[i] as ArrayPicture) }));
  }

  /** Computes what has only parity, of one epoch: from cells as they were then. */
  private async compute(cell: number, epoch: Epoch, arrays: readonly Rebuilt[]): Promise<void> {
    const { erasure, options, obj } = this;
    const cells = [...erasure.dataCells, ...erasure.parityCells];
    const recovery = erasure.code.recoveryOf(
      [cell],
      cells.filter((one) => this.isLost(one)),
    );
    const wanted = arrays.map(({ coded }) => coded.get(epoch) as readonly Recx[]);
    const { timeoutMs, signal } = options;
    const sources = await allEnded(
      recovery.sources.map((source) => {
        const base = erasure.parityCells.includes(source) ? PARITY_INDEX : 0n;
        const iods = arrays.map(({ known: { iod, size } }, i) => ({
          ...iod,
          size,
          recxs: (wanted[i] as readonly Recx[]).map(({ idx, nr }) => ({ idx: base + idx, nr })),
        }));
        return this.fetch(source, iods, { epoch, timeoutMs, signal }, ObjFlag.OF_THIS_EPOCH);
      }),
    );
    arrays.forEach((array, i) => {
      const recxs = wanted[i] as readonly Recx[];
      const bytes = sources.map((found) => {
        const { size, present, data } = found[i] as ObjFetched;
        if (size === array.known.size && countOf(present) === countOf(recxs)) return data;
        throw new DaosError('DATA_LOSS', `a cell of ${obj.subject} has changed since its parity was computed at epoch ${epoch}`);
      });
      const made = this.scratch.take(bytes[0]?.length ?? 0);
      erasure.code.recover(recovery, bytes, [made]);
      array.takeComputed(recxs, made);
    });
  }
}

function countOf(recxs: readonly Recx[]): bigint {
  return recxs.reduce((sum, { nr }) => sum + nr, 0n);
}
