const UINT64_MAX = 2n ** 64n - 1n;

/** The integer that a text of decimal digits denotes; undefined for any other text, or a value outside the inclusive range. */
export function parseUnsignedBig(text: string | undefined, min = 0n, max = UINT64_MAX): bigint | undefined {
  if (text === undefined || !/^\d+$/.test(text)) return undefined;
  const value = BigInt(text);
  return value >= min && value <= max ? value : undefined;
}

/** As `parseUnsignedBig`, for values that a `number` holds exactly. */
export function parseUnsigned(text: string | undefined, min = 0, max = Number.MAX_SAFE_INTEGER): number | undefined {
  const value = parseUnsignedBig(text, BigInt(min), BigInt(max));
  return value === undefined ? undefined : Number(value);
}

/** A parser for the value of a command-line option. It throws `Failure`, the error class that the command-line library reports. */
export function unsignedOption(Failure: new (message: string) => Error, min = 0, max?: number): (text: string) => number {
  const unbounded = min === 0 ? 'a non-negative integer' : `an integer of at least ${min}`;
  return (text) => {
    const value = parseUnsigned(text, min, max);
    if (value === undefined) throw new Failure(`Expected ${max === undefined ? unbounded : `an integer from ${min} to ${max}`}.`);
    return value;
  };
}
