/**
 * False in `npm test` and in the suite `gate`, which run a reduced form of a test file. Call it, or `byTier`, in the test file itself:
 * scripts/lib/long/suites.mjs finds the call there, and has a long suite run the file in full.
 */
export function isLongTier(): boolean {
  return process.env['DAOS_TEST_TIER'] !== 'quick';
}

/** A number of seeds, a size or a list of cases that is smaller in the gate. See `isLongTier`. */
export function byTier<T>(values: { readonly quick: T; readonly long: T }): T {
  return isLongTier() ? values.long : values.quick;
}
