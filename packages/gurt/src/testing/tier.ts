// `npm test` and the suite `gate` run a reduced form of a test file that calls one of these. The call must be in the test file itself:
// scripts/lib/long/suites.mjs finds it there, and has a long suite run the file in full.

/** False in the gate only. */
export function isLongTier(): boolean {
  return process.env['DAOS_TEST_TIER'] !== 'quick';
}

/** A number of seeds, a size or a list of cases that is smaller in the gate. */
export function byTier<Quick, Long>(values: { readonly quick: Quick; readonly long: Long }): Quick | Long {
  return isLongTier() ? values.long : values.quick;
}

/** Declares a test that the gate leaves out. No other test may depend on what it does. */
export function itLong(name: string, body: () => unknown, timeoutMs?: number): void {
  if (isLongTier()) it(name, async () => body(), timeoutMs);
}
