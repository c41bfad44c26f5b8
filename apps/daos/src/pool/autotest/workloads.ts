import { setImmediate as nextTurn } from 'node:timers/promises';

import type { Container, KvObject } from '@daos/client';
import { DaosError, ObjectType } from '@daos/common';

const IN_FLIGHT = 16;
/** Layouts between two turns of the event loop, in which Ctrl-C is seen. */
const LAYOUTS_PER_TURN = 1000;

/** A workload ends at whichever limit it reaches first. */
export interface Limits {
  readonly count: number;
  readonly durationMs: number;
  readonly signal: AbortSignal;
}

/** Computes the layouts of objects of a class, and returns how many. */
export async function generateLayouts(container: Container, objectClass: string, { count, durationMs, signal }: Limits): Promise<number> {
  const deadlineMs = performance.now() + durationMs;
  let done = 0;
  for (; done < count && performance.now() < deadlineMs; done++) {
    const oid = container.generateOid({ hi: 0n, lo: BigInt(done) }, ObjectType.MULTI_HASHED, { class: objectClass });
    await using object = container.objOpen(oid, { mode: 'ro' });
    if (object.layout().groups.length === 0) throw new DaosError('INVAL', `an object of class ${objectClass} has an empty layout`);
    if (done % LAYOUTS_PER_TURN === 0) await nextTurn(undefined, { signal });
  }
  return done;
}

/** Stores values under the keys 0, 1, 2 and so on, and returns how many. */
export function insertValues(kv: KvObject, valueBytes: number, limits: Limits): Promise<number> {
  return inParallel(limits, (index) => kv.put(String(index), valueOf(index, valueBytes), { signal: limits.signal }));
}

/** Reads back what `insertValues` stored. DER_MISMATCH for a value that is missing or differs. */
export function verifyValues(kv: KvObject, valueBytes: number, count: number, signal: AbortSignal): Promise<number> {
  return inParallel({ count, durationMs: Infinity, signal }, async (index) => {
    const value = await kv.get(String(index), { signal });
    if (value?.equals(valueOf(index, valueBytes))) return;
    throw new DaosError('MISMATCH', `the value of key ${index} ${value ? 'differs from what was written' : 'is missing'}`);
  });
}

function valueOf(index: number, bytes: number): Buffer {
  return Buffer.alloc(bytes, `${index}/${bytes};`);
}

/** Starts no operation after a failure, and throws it when those in flight have ended. */
async function inParallel({ count, durationMs, signal }: Limits, operation: (index: number) => Promise<void>): Promise<number> {
  const deadlineMs = performance.now() + durationMs;
  const errors: unknown[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count && errors.length === 0 && !signal.aborted && performance.now() < deadlineMs) {
      await operation(next++).catch((error: unknown) => errors.push(error));
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
  signal.throwIfAborted();
  if (errors.length > 0) throw errors[0];
  return next;
}
