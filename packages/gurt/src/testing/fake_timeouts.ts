const REAL = [
  'Date',
  'hrtime',
  'performance',
  'nextTick',
  'queueMicrotask',
  'setImmediate',
  'clearImmediate',
  'setInterval',
  'clearInterval',
] as const;

/** Options of `jest.useFakeTimers` that fake only the global `setTimeout`, so that I/O and `until` keep working. */
export const FAKE_TIMEOUTS = { doNotFake: [...REAL] };
