import { ManualClock } from '@daos/gurt/testing';

import { DaosError, Retry, type DerName } from '../src/index.js';
import { hedged } from '../src/internal.js';

/** By rank: after how many ms it replies, and with which error. A rank that is not listed hangs. */
type Script = Record<number, readonly [number, DerName?]>;

async function run(script: Script, cancel?: { readonly afterMs: number }) {
  const clock = new ManualClock();
  const caller = new AbortController();
  if (cancel) clock.setTimer(cancel.afterMs, () => caller.abort());
  const left = [1, 2];
  const asked: number[] = [];
  const pending = new Set<number>();
  const rules = { first: 0, next: () => left.shift(), mayPass: Retry.isTransient, timeoutMs: 5000, signal: caller.signal, clock };
  const call = hedged(rules, (rank, leftMs, signal) => {
    asked.push(rank);
    pending.add(rank);
    const [ms, der] = script[rank] ?? [leftMs, 'TIMEDOUT'];
    return new Promise<number>((resolve, reject) => {
      clock.setTimer(ms, () => (der ? reject(new DaosError(der)) : resolve(rank)));
      signal.addEventListener('abort', () => reject(new DaosError('CANCELED')));
    }).finally(() => pending.delete(rank));
  });
  const result = await clock.runUntil(call).catch((error: unknown) => (error as DaosError).der);
  return { result, asked, pending: pending.size };
}

describe('a hedged request', () => {
  it.each<[string, Script, number | DerName, number[]]>([
    ['goes to one rank if that replies', { 0: [10] }, 0, [0]],
    ['is left to the caller to retry if that fails', { 0: [10, 'UNREACH'] }, 'UNREACH', [0]],
    ['goes to further ranks while others hang', { 2: [10] }, 2, [0, 1, 2]],
    ['waits for a slow rank when the others decline', { 0: [4000], 1: [10, 'NOTLEADER'], 2: [10, 'UNREACH'] }, 0, [0, 1, 2]],
    ['ends with a failure that does not pass', { 1: [10, 'NO_PERM'] }, 'NO_PERM', [0, 1]],
    [
      'reports a timeout rather than a later refusal',
      { 0: [900, 'TIMEDOUT'], 1: [900, 'NOTLEADER'], 2: [900, 'NOTLEADER'] },
      'TIMEDOUT',
      [0, 1, 2],
    ],
    ['times out when all ranks hang', {}, 'TIMEDOUT', [0, 1, 2]],
  ])('%s', async (_, script, result, asked) => {
    expect(await run(script)).toEqual({ result, asked, pending: 0 });
  });

  it('ends all attempts when it is aborted', async () => {
    expect(await run({}, { afterMs: 300 })).toEqual({ result: 'CANCELED', asked: [0, 1], pending: 0 });
  });
});
