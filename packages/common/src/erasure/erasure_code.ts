import { assert } from '@daos/gurt';

import { DaosError } from '../error.js';
import { galoisInverse, galoisMultiply, galoisTimes } from './galois.js';

const DATA_CELLS_MAX = 64;
const PARITY_CELLS_MAX = 8;

/** How lost cells are made from others: cell `lost[i]` is the sum of `rows[i * k + s]` times cell `sources[s]`. */
export interface ErasureRecovery {
  readonly lost: readonly number[];
  /** As many cells as there are data cells, in ascending order. */
  readonly sources: readonly number[];
  readonly rows: Uint8Array;
}

/**
 * The erasure code of a class EC_kPp: a stripe has k cells of data and p of parity, numbered in this order, and any k of them make the
 * others. Cells of a stripe have one length. The coefficients of parity cell i are 1 / (i XOR j) for each data cell j, as in DAOS (and
 * in ISA-L's Cauchy matrix): parity that it has written is read here, and the reverse.
 */
export class ErasureCode {
  /** Coefficients of each cell over the data cells, k per cell. */
  private readonly matrix: Uint8Array;

  /** DER_INVAL unless there are 2 to 64 data cells and 1 to 8 parity cells, not more than data cells. */
  constructor(
    readonly dataCells: number,
    readonly parityCells: number,
  ) {
    const isWithin = (count: number, min: number, max: number): boolean => Number.isInteger(count) && count >= min && count <= max;
    const isPossible = isWithin(dataCells, 2, DATA_CELLS_MAX) && isWithin(parityCells, 1, Math.min(dataCells, PARITY_CELLS_MAX));
    if (!isPossible) throw new DaosError('INVAL', `unsupported erasure code: ${dataCells} data and ${parityCells} parity cells`);
    this.matrix = new Uint8Array((dataCells + parityCells) * dataCells);
    for (let cell = 0; cell < dataCells + parityCells; cell++) {
      for (let data = 0; data < dataCells; data++) {
        this.matrix[cell * dataCells + data] = cell < dataCells ? Number(cell === data) : galoisInverse(cell ^ data);
      }
    }
  }

  /** The coefficients of a cell over the data cells. */
  row(cell: number): Uint8Array {
    return this.matrix.subarray(cell * this.dataCells, (cell + 1) * this.dataCells);
  }

  /** Fills the parity cells. DER_INVAL when cells are missing or differ in length. */
  encode(data: readonly Uint8Array[], parity: readonly Uint8Array[]): void {
    if (data.length !== this.dataCells || parity.length !== this.parityCells) {
      throw new DaosError(
        'INVAL',
        `a stripe has ${this.dataCells} data and ${this.parityCells} parity cells, not ${data.length} and ${parity.length}`,
      );
    }
    checkLengths([...data, ...parity]);
    galoisMultiply(this.matrix.subarray(this.dataCells * this.dataCells), data, parity);
  }

  /**
   * Chooses what to make the lost cells from: the first cells that are there.
   *
   * @param missing cells that cannot be read; those that are lost, and possibly others.
   * @throws DER_DATA_LOSS when more are missing than there are parity cells, DER_INVAL for a cell that the code does not have.
   */
  recoveryOf(lost: readonly number[], missing: readonly number[] = lost): ErasureRecovery {
    const { dataCells: k, parityCells: p } = this;
    const gone = new Set([...lost, ...missing]);
    for (const cell of gone) {
      if (!Number.isInteger(cell) || cell < 0 || cell >= k + p)
        throw new DaosError('INVAL', `a stripe of ${k}+${p} cells has no cell ${cell}`);
    }
    if (gone.size > p) throw new DaosError('DATA_LOSS', `${gone.size} cells of a stripe of ${k}+${p} are missing`);
    const sources = Array.from({ length: k + p }, (_, cell) => cell)
      .filter((cell) => !gone.has(cell))
      .slice(0, k);
    const inverse = invert(Uint8Array.from(sources.flatMap((cell) => [...this.row(cell)])), k);
    const rows = Uint8Array.from(lost.flatMap((cell) => [...rowTimes(this.row(cell), inverse)]));
    return { lost, sources, rows };
  }

  /** Makes the lost cells from the bytes of the sources. DER_INVAL when cells are missing or differ in length. */
  recover(recovery: ErasureRecovery, sources: readonly Uint8Array[], lost: readonly Uint8Array[]): void {
    if (sources.length !== recovery.sources.length || lost.length !== recovery.lost.length) {
      throw new DaosError(
        'INVAL',
        `${recovery.lost.length} cells are reconstructed from ${recovery.sources.length}, not ${lost.length} from ${sources.length}`,
      );
    }
    checkLengths([...sources, ...lost]);
    galoisMultiply(recovery.rows, sources, lost);
  }
}

/** How a single value of a class with k data cells is stored. */
export interface ErasureSingleValue {
  /** One data shard has all of it, and each parity shard a copy; else it is spread over the data shards. */
  readonly isWhole: boolean;
  /** Of a value that is spread: the last cell is filled up with zeros. */
  readonly cellBytes: number;
}

const WHOLE_BYTES_PER_EIGHT_CELLS = 4096;
const CELL_ALIGNMENT = 8;

export function erasureSingleValue(dataCells: number, bytes: number): ErasureSingleValue {
  return {
    isWhole: bytes <= (Math.floor(dataCells / 8) + 1) * WHOLE_BYTES_PER_EIGHT_CELLS,
    cellBytes: Math.ceil(Math.ceil(bytes / dataCells) / CELL_ALIGNMENT) * CELL_ALIGNMENT,
  };
}

function checkLengths(cells: readonly Uint8Array[]): void {
  const length = cells[0]?.length;
  const odd = cells.find((cell) => cell.length !== length);
  if (odd) throw new DaosError('INVAL', `the cells of a stripe differ in size: ${length} and ${odd.length} bytes`);
}

/** A row times a square matrix. */
function rowTimes(row: Uint8Array, matrix: Uint8Array): Uint8Array {
  return row.map((_, column) => {
    let sum = 0;
    for (const [i, factor] of row.entries()) sum ^= galoisTimes(factor, matrix[i * row.length + column] as number);
    return sum;
  });
}

/** Inverse of a matrix of `size` rows, by Gauss and Jordan. */
function invert(matrix: Uint8Array, size: number): Uint8Array {
  // each row with that of the unit matrix behind it, which becomes the inverse
  const rows: Uint8Array[] = Array.from({ length: size }, (_, i) => {
    const row = new Uint8Array(2 * size);
    row.set(matrix.subarray(i * size, (i + 1) * size));
    row[size + i] = 1;
    return row;
  });
  for (let column = 0; column < size; column++) {
    const pivot = rows.findIndex((row, i) => i >= column && row[column] !== 0);
    assert(pivot >= 0, 'any k cells of a stripe make the others');
    const chosen = rows[pivot] as Uint8Array;
    rows[pivot] = rows[column] as Uint8Array;
    const scale = galoisInverse(chosen[column] as number);
    const unit = (rows[column] = chosen.map((element) => galoisTimes(element, scale)));
    for (const [i, row] of rows.entries()) {
      const factor = row[column] as number;
      if (i !== column && factor !== 0) rows[i] = row.map((element, j) => element ^ galoisTimes(unit[j] as number, factor));
    }
  }
  return Uint8Array.from(rows.flatMap((row) => [...row.subarray(size)]));
}
