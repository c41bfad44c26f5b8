import { bytes, type TestObject } from '../fixture.js';

export const [DKEY, AKEY] = [bytes('dkey'), bytes('akey')];

/** Writes a value at epoch `10 * n`, and punches its akey, dkey or object five epochs later. */
export async function cycle(object: TestObject, n: number): Promise<void> {
  const epoch = BigInt(10 * n);
  await object.updateSingle(epoch, DKEY, AKEY, `v${n}`);
  await object.punch(epoch + 5n, n % 3 > 0 ? DKEY : undefined, n % 3 > 1 ? [AKEY] : undefined);
}

export async function expectCycles(object: TestObject, last: number, first = 1): Promise<void> {
  for (let n = first; n <= last; n++) {
    const epoch = BigInt(10 * n);
    const listed = (hi: bigint) =>
      object.container.listAkeys({ oid: object.oid, flavours: object.flavours, dkey: DKEY, epr: { lo: 0n, hi }, limit: 10 }).items.length;
    const read = [await object.fetchSingle(epoch + 4n, DKEY, AKEY), await object.fetchSingle(epoch + 5n, DKEY, AKEY)];
    expect([...read, listed(epoch + 4n), listed(epoch + 5n)]).toEqual([`v${n}`, '', 1, 0]);
  }
}
