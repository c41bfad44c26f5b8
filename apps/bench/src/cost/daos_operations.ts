import { randomBytes } from 'node:crypto';

import type { Container, DaosObject, FetchIod, KvObject } from '@daos/client';
import { ObjectType } from '@daos/common';

import { measure } from '../measure/latency.js';
import { PLACEMENT_GROUPS, workingSetOf, type Workload } from './catalog.js';

const AKEY = 'data';
const FILL_IN_FLIGHT = 16;

/** Call `n` of a workload. A write always creates a key, as `rados bench` always creates an object. */
export type Call = (n: number) => Promise<unknown>;

/** Creates the objects of a workload, and the values that it reads. Closing the container closes them. */
export async function prepareCall(cont: Container, objectClass: string, workload: Workload): Promise<Call> {
  const value = randomBytes(workload.bytes);
  const first = await cont.allocOids(PLACEMENT_GROUPS);
  const oidsOf = (type: number) =>
    Array.from({ length: PLACEMENT_GROUPS }, (_, i) => cont.generateOid({ hi: 0n, lo: first + BigInt(i) }, type, { class: objectClass }));
  const objects = (): DaosObject[] => oidsOf(ObjectType.MULTI_HASHED).map((oid) => cont.objOpen(oid));
  const kvs = (): KvObject[] => oidsOf(ObjectType.KV_HASHED).map((oid) => cont.kvOpen(oid));
  switch (workload.kind) {
    case 'write':
      return writeCall(objects(), value);
    case 'read':
      return afterFill(workload, writeCall(objects(), value), readCall(objects(), value.length));
    case 'put':
      return putCall(kvs(), value, workload.batch);
    case 'get':
      return afterFill(workload, putCall(kvs(), value, workload.batch), getCall(kvs(), value.length, workload.batch));
    case 'tx':
      return transactionCall(cont, kvs(), value);
  }
}

async function afterFill(workload: Workload, write: Call, read: Call): Promise<Call> {
  const count = workingSetOf(workload);
  await measure(count, FILL_IN_FLIGHT, write);
  return (n) => read(n % count);
}

function writeCall(objects: readonly DaosObject[], value: Buffer): Call {
  const iods = [{ akey: AKEY, type: 'array', recordSize: 1, recxs: [{ idx: 0n, nr: BigInt(value.length) }], value }] as const;
  return (n) => cyclic(objects, n).update(undefined, `${n}`, iods);
}

function readCall(objects: readonly DaosObject[], bytes: number): Call {
  const recx = { idx: 0n, nr: BigInt(bytes) };
  // Reused, because the heap bytes of a call include those of this function.
  const idle: FetchIod[][] = [];
  return (n) => {
    const iods = idle.pop() ?? [{ akey: AKEY, type: 'array', recordSize: 1, recxs: [recx], into: Buffer.alloc(bytes) }];
    return cyclic(objects, n)
      .fetch(undefined, `${n}`, iods)
      .then((found) => {
        checkLength(n, Number(found[0]?.present[0]?.nr ?? 0), bytes);
        idle.push(iods);
      });
  };
}

function putCall(kvs: readonly KvObject[], value: Buffer, batch: number | undefined): Call {
  if (batch === undefined) return (n) => cyclic(kvs, n).put(`${n}`, value);
  return (n) => cyclic(kvs, n).putMany(keysOf(n, batch).map((key) => [key, value]));
}

function getCall(kvs: readonly KvObject[], bytes: number, batch: number | undefined): Call {
  if (batch === undefined) return async (n) => checkLength(n, (await cyclic(kvs, n).get(`${n}`))?.length ?? 0, bytes);
  return async (n) => {
    for (const value of await cyclic(kvs, n).getMany(keysOf(n, batch))) checkLength(n, value?.length ?? 0, bytes);
  };
}

function keysOf(call: number, batch: number): string[] {
  return Array.from({ length: batch }, (_, i) => `${call * batch + i}`);
}

/** Puts a key into each of two objects whose first shards are on different engines. */
function transactionCall(cont: Container, kvs: readonly KvObject[], value: Buffer): Call {
  const ranks = kvs.map(({ oid }) => cont.objOpen(oid).layout().groups[0]?.[0]?.rank);
  const pairs = kvs.map((kv, i) => [kv, cyclic(kvs, i + 1)] as const).filter((_, i) => ranks[i] !== cyclic(ranks, i + 1));
  return (n) => cont.runTx((tx) => Promise.all(cyclic(pairs, n).map((kv) => kv.put(`${n}`, value, { tx }))));
}

function checkLength(call: number, found: number, expected: number): void {
  if (found !== expected) throw new Error(`call ${call} read ${found} bytes instead of ${expected}`);
}

function cyclic<T>(items: readonly T[], n: number): T {
  return items[n % items.length] as T;
}
