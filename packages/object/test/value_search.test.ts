import { ChecksumType, recxChecksums } from '@daos/common';
import type { VosVersion } from '@daos/vos';
import { MINOR_MAX } from '@daos/vos/internal';

import { chooseBytes } from '../src/ds/repair/choose_bytes.js';
import { joinHoldings, replicaOffers, sameCellOffers, type Holding } from '../src/ds/repair/value_search.js';

function written(epoch: number, idx: number, text: string): VosVersion {
  return { epoch: BigInt(epoch), minor: 1, recx: { idx: BigInt(idx), nr: BigInt(text.length) }, size: 1, data: Buffer.from(text) };
}
const merged = (epoch: number, idx: number, text: string): VosVersion => ({ ...written(epoch, idx, text), minor: MINOR_MAX });
const summed = (one: VosVersion): VosVersion => ({ ...one, checksums: recxChecksums(ChecksumType.CRC32, 32_768, 1, one.recx!, one.data)! });
const holding = (...versions: VosVersion[]): Holding => ({ versions });
const until5 = (...versions: VosVersion[]): Holding => ({ versions, completeUntil: 5n });

function search(wanted: VosVersion, holdings: Holding[], offersOf = replicaOffers): string | undefined {
  const damaged = { ...wanted, data: new Uint8Array(wanted.data.length), isDamaged: true };
  const { missing, version } = chooseBytes(damaged, offersOf(damaged, holdings));
  return missing.length === 0 ? Buffer.from(version.data).toString() : undefined;
}

describe('a value of which only the index record is left', () => {
  it.each<[string, VosVersion, Holding[], string]>([
    ['as the same write', written(7, 0, 'new'), [holding(written(1, 0, 'old')), holding(written(7, 0, 'new'))], 'new'],
    ['in parts that match its checksums', summed(merged(7, 0, 'aXb')), [holding(written(1, 0, 'aab')), holding(written(7, 1, 'X'))], 'aXb'],
    ['in a merged extent that matches them', summed(written(7, 2, 'cd')), [holding(merged(9, 0, 'abcdef'))], 'cd'],
    ['in parts on a shard that missed nothing', merged(2, 0, 'abcd'), [until5(written(1, 0, 'ab'), written(2, 2, 'cd'))], 'abcd'],
    ['there, as far as it was not overwritten', summed(written(1, 0, 'abcd')), [until5(merged(2, 0, 'abXY'))], 'abXY'],
  ])('is found %s', (_, wanted, holdings, bytes) => {
    expect(search(wanted, holdings)).toBe(bytes);
  });

  it.each<[string, VosVersion, Holding]>([
    ['an older write', written(7, 0, 'new'), until5(written(1, 0, 'old'))],
    ['a newer write', written(1, 0, 'old'), until5(written(2, 0, 'new'))],
    ['a part', written(1, 0, 'abcd'), until5(written(1, 0, 'ab'))],
    ['a damaged copy', written(1, 0, 'ab'), until5({ ...written(1, 0, 'a?'), isDamaged: true })],
    ['parts that lack a write', merged(9, 0, 'aXY'), until5(written(1, 0, 'abc'), written(9, 2, 'Y'))],
    ['an extent that was merged without a write', merged(9, 0, 'aXY'), until5(merged(9, 0, 'abY'))],
  ])('is not taken from %s, with or without checksums', (_, wanted, held) => {
    expect([search(wanted, [held]), search(summed(wanted), [held])]).toEqual([undefined, undefined]);
  });

  it('is put together without checksums from a returning shard and a stand-in that has all that it missed', () => {
    const standIn = holding(written(7, 1, 'X'));
    expect(search(merged(7, 0, 'aXc'), [joinHoldings(until5(written(1, 0, 'abc')), standIn)!])).toBe('aXc');
    expect(joinHoldings(until5(merged(9, 0, 'abY')), standIn)).toBeUndefined();
  });

  it('is not made of the zeros that stand for it, if one of them flips', () => {
    const zeros = written(1, 0, '\0'.repeat(24));
    const checksums = recxChecksums(ChecksumType.CRC32, 8, 1, zeros.recx!, zeros.data)!;
    zeros.data[0] = 1;
    expect(chooseBytes({ ...zeros, checksums, isDamaged: true }, []).missing).toHaveLength(3);
  });

  it('is taken from its own epoch only if it is erasure-coded', () => {
    const held = [holding(written(1, 0, 'ab'), written(1, 2, 'cd'))];
    expect([1, 2].map((epoch) => search(written(epoch, 0, '????'), held, sameCellOffers))).toEqual(['abcd', undefined]);
  });
});
