import { serializabilityViolation, type ListTransaction } from '../../src/simulation/serializability.js';

type Lists = Record<string, number[]>;

const tx = (id: number, reads: Lists, appends: string, startMs = 0, endMs = 10): ListTransaction => ({
  ...{ id, startMs, endMs },
  reads: new Map(Object.entries(reads)),
  appends: [...appends],
});
const check = (final: Lists, ...history: ListTransaction[]) => serializabilityViolation(history, new Map(Object.entries(final)));

it('the checker accepts a serial history, whether or not a transaction with an unknown outcome has committed', () => {
  const history = [tx(1, { a: [], b: [] }, 'ab'), tx(2, { a: [1], b: [1] }, 'b'), tx(3, { a: [1] }, 'a', 20, Infinity)];
  expect(check({ a: [1], b: [1, 2] }, ...history)).toBeUndefined();
  expect(check({ a: [1, 3], b: [1, 2] }, ...history)).toBeUndefined();
});

it.each<[string, Lists, ListTransaction[], RegExp]>([
  ['a lost update', { a: [2] }, [tx(1, { a: [] }, 'a'), tx(2, { a: [] }, 'a')], /^1 .* has appended to a/],
  ['half a transaction', { a: [1], b: [] }, [tx(1, { a: [], b: [] }, 'ab', 0, Infinity)], /has appended to b/],
  ['a write of an aborted attempt', { a: [7] }, [], /a holds 7/],
  ['a read of a value that has vanished', { a: [] }, [tx(1, { a: [] }, 'a', 0, Infinity), tx(2, { a: [1] }, '')], /has read a as/],
  ['write skew', { a: [1], b: [2] }, [tx(1, { a: [], b: [] }, 'a'), tx(2, { a: [], b: [] }, 'b')], /has to precede/],
  ['a fractured read', { a: [1], b: [1] }, [tx(1, { a: [], b: [] }, 'ab'), tx(2, { a: [1], b: [] }, '')], /has to precede/],
  ['a stale read', { a: [1] }, [tx(1, { a: [] }, 'a'), tx(2, { a: [] }, '', 11, 12)], /has to precede/],
])('the checker finds %s', (_, final, history, message) => {
  expect(check(final, ...history)).toMatch(message);
});
