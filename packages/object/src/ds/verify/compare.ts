// Whether the shards of a group agree on one key. No I/O.
import type { ErasureCode } from '@daos/common';

import { KeyDamage, type KeySummary } from '../../rpc/verify.js';
import { groupBy } from '../merge/members.js';

/** A member's summary of the key; undefined: no view shows it there. `cell` is 0 for all replicas. Two members may have the same one. */
export interface Witness {
  readonly cell: number;
  readonly key: KeySummary | undefined;
}

const NOTHING = new Uint8Array(0);

/** What differs, for a message. The content of a member that cannot read the key is left out. */
export function differenceOf(witnesses: readonly Witness[], code: ErasureCode | undefined): string | undefined {
  const sound = witnesses.filter(({ key }) => (key?.damage ?? KeyDamage.NONE) === KeyDamage.NONE);
  if (!code) {
    if (!isSame(witnesses.map(lifeText))) return 'keys';
    return isSame(sound.map(({ key }) => textOf(key?.lanes[0]))) ? undefined : 'data';
  }
  const isParity = ({ cell }: Witness): boolean => cell >= code.dataCells;
  // A data shard has a key only if one of its cells was written.
  const [teller] = witnesses.filter(isParity);
  if (teller && !witnesses.every((one) => (isParity(one) ? lifeText(one) === lifeText(teller) : livesWithin(one, teller)))) return 'keys';
  for (let lane = 0; lane < code.dataCells; lane++) {
    const knowing = sound.filter((one) => isParity(one) || one.cell === lane);
    if (!isSame(knowing.map((one) => textOf(one.key?.lanes[isParity(one) ? lane : 0])))) return 'extents';
  }
  return printDifference(sound, code);
}

function printDifference(witnesses: readonly Witness[], code: ErasureCode): string | undefined {
  const prints = witnesses.flatMap((witness) => (witness.key?.prints ?? []).map((print) => ({ ...print, witness })));
  for (const same of groupBy(prints, ({ name }) => name).values()) {
    const byCell = groupBy(same, ({ cell }) => cell);
    if (![...byCell.values()].every((copies) => isSame(copies.map(({ signature }) => textOf(signature))))) return 'data';
    // Data shards also sign what no parity shard refers to.
    const told = new Set(same.flatMap(({ cell, witness }) => (witness.cell >= code.dataCells ? cell : [])));
    const isCoded = [...told].some((cell) => cell >= code.dataCells);
    const has = (witness: Witness): boolean => same.some((print) => print.witness === witness);
    if (!witnesses.filter(({ cell }) => isCoded || told.has(cell) || (told.size > 0 && cell >= code.dataCells)).every(has)) return 'cells';
    if (isCoded && !isCodeword(new Map(same.map(({ cell, signature }) => [cell, signature])), code)) return 'parity';
  }
  return undefined;
}

/** Whether the first k cells give the others. */
function isCodeword(cells: ReadonlyMap<number, Uint8Array>, code: ErasureCode): boolean {
  if (!isSame([...cells.values()].map(({ length }) => String(length)))) return false;
  const numbers = [...cells.keys()].sort((a, b) => a - b);
  const [sources, checked] = [numbers.slice(0, code.dataCells), numbers.slice(code.dataCells)];
  if (checked.length === 0) return true;
  const stored = (cell: number): Uint8Array => cells.get(cell) ?? NOTHING;
  const made = checked.map((cell) => new Uint8Array(stored(cell).length));
  const others = Array.from({ length: code.dataCells + code.parityCells }, (_, cell) => cell).filter((cell) => !sources.includes(cell));
  if (sources.at(-1) === code.dataCells - 1 && checked.length === code.parityCells) code.encode(sources.map(stored), made);
  else code.recover(code.recoveryOf(checked, others), sources.map(stored), made);
  return checked.every((cell, i) => Buffer.compare(stored(cell), made[i] as Uint8Array) === 0);
}

function livesWithin({ key: inner }: Witness, { key: outer }: Witness): boolean {
  const existsAt = (life: readonly number[] = [], view: number): boolean => life.findLastIndex((change) => change <= view) % 2 === 0;
  return [...(inner?.life ?? []), ...(outer?.life ?? [])].every((view) => !existsAt(inner?.life, view) || existsAt(outer?.life, view));
}

function lifeText({ key }: Witness): string {
  return key?.life.join() ?? '';
}

function textOf(bytes: Uint8Array = NOTHING): string {
  return Buffer.from(bytes).toString('latin1');
}

function isSame(texts: readonly string[]): boolean {
  return texts.every((text) => text === texts[0]);
}
