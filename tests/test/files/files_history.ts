import { fileModel, type FileAnswer, type FileCall } from '@daos/dfs/testing';
import { checkLinearizable, type Operation } from '@daos/simulation';

import type { DoneCall } from './files_client.js';

type FileOperation = Operation<FileCall, FileAnswer>;

/** Calls of several clients as one history. */
export function historyOf(clients: ReadonlyMap<string, readonly DoneCall[]>): FileOperation[] {
  const calls = [...clients].flatMap(([client, done]) => done.map((one) => ({ client, one })));
  const times = calls.flatMap(({ one }) => [BigInt(one.calledNs), BigInt(one.returnedNs)]).sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  const orders = new Map(times.map((time, i) => [time, i]));
  const msOf = (time: string): number => Number(BigInt(time) - (times[0] ?? 0n)) / 1e6;
  const operations = calls.map(({ client, one: { call, calledNs, returnedNs, answer } }): FileOperation => ({
    client,
    input: call,
    callMs: msOf(calledNs),
    // At the same nanosecond a call counts as earlier than a return: then they may go in either order.
    callOrder: orders.get(BigInt(calledNs)) ?? 0,
    returnOrder: answer === undefined ? Infinity : (orders.get(BigInt(returnedNs)) ?? 0) + 0.5,
    returned: answer === undefined ? undefined : { atMs: msOf(returnedNs), output: answer },
  }));
  return operations.sort((a, b) => a.callOrder - b.callOrder);
}

/** Undefined when one order of the calls explains all answers; else the history up to the first answer that fits none. */
export function unexplained(operations: readonly FileOperation[]): string | undefined {
  const isRight = (part: readonly FileOperation[]): boolean =>
    checkLinearizable(fileModel, part, { explain: false }).result === 'linearizable';
  if (isRight(operations)) return undefined;
  const returns = operations
    .map(({ returnOrder }) => returnOrder)
    .filter(Number.isFinite)
    .sort((a, b) => a - b);
  let [low, high] = [0, returns.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isRight(endedAt(operations, returns[middle] ?? 0))) low = middle + 1;
    else high = middle;
  }
  const lines = endedAt(operations, returns[low] ?? 0).map(({ client, input, callMs, returned }) => {
    const described = fileModel.describe(input, returned && { value: returned.output });
    return `${client} ${callMs.toFixed(2)} .. ${returned?.atMs.toFixed(2) ?? '?'} ms: ${described}`;
  });
  return ['no order of these calls gives these answers:', ...lines].join('\n');
}

/** What was known at a return. */
function endedAt(operations: readonly FileOperation[], order: number): FileOperation[] {
  return operations
    .filter(({ callOrder }) => callOrder <= order)
    .map((operation) => (operation.returnOrder > order ? { ...operation, returned: undefined, returnOrder: Infinity } : operation));
}
