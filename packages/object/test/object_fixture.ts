import { IodType, ObjectType, objectClassByName, objectIdEncode, type Iod, type Recx } from '@daos/common';

import { dcObjOpen, dcObjUpdate, type DcObject } from '../src/dc/index.js';
import { FakeSystem } from './fake/fake_system.js';

export const AKEY = Buffer.from('a');
export const DKEY = Buffer.from('dkey');

/** Objects are numbered per system, so that where they lie does not depend on the tests before. */
const objectCounts = new WeakMap<FakeSystem, bigint>();

export function newObject(system: FakeSystem, options: { type?: number; groups?: number; className?: string } = {}): DcObject {
  const { type = ObjectType.MULTI_HASHED, groups = 1, className } = options;
  const found = className === undefined ? undefined : objectClassByName(className);
  const redundancy = found?.redundancy ?? 1;
  const lo = (objectCounts.get(system) ?? 0n) + 1n;
  objectCounts.set(system, lo);
  return dcObjOpen(system.cont, objectIdEncode({ hi: 0n, lo }, type, redundancy, groups), { writable: true });
}

export const single = (akey: string, value?: Uint8Array, flags = 0): Iod => ({
  akey: Buffer.from(akey),
  type: IodType.SINGLE,
  size: value?.length ?? 0,
  recxs: [],
  flags,
});
export const array = (size: number, ...recxs: [number, number][]): Iod => ({
  akey: AKEY,
  type: IodType.ARRAY,
  size,
  recxs: recxs.map(([idx, nr]): Recx => ({ idx: BigInt(idx), nr: BigInt(nr) })),
});
export const put = (obj: DcObject, dkey: string, akey: string, value: string, flags = 0) =>
  dcObjUpdate(obj, Buffer.from(dkey), [single(akey, Buffer.from(value))], [Buffer.from(value)], { flags });
export const text = (data: Uint8Array | undefined) => Buffer.from(data ?? []).toString();

export async function withSystem(
  options: Parameters<typeof FakeSystem.start>[0],
  run: (system: FakeSystem) => Promise<void>,
): Promise<void> {
  const system = await FakeSystem.start(options);
  try {
    await run(system);
  } finally {
    await system.stop();
  }
}
