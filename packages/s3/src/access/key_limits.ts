/** What an access key may not do although its user may. */
export interface KeyLimits {
  /** Each is `BUCKET` or `BUCKET/PREFIX`. Undefined: all buckets. */
  readonly scopes?: readonly string[] | undefined;
  readonly isReadOnly?: boolean | undefined;
  readonly expiresMs?: number | undefined;
}

export interface Use {
  readonly bucket: string;
  /** Of all keys that are concerned. Undefined when none is, as in a query of the bucket's location. */
  readonly prefix: string | undefined;
  readonly isWrite: boolean;
}

export function limitsAllow({ scopes, isReadOnly }: KeyLimits, { bucket, prefix, isWrite }: Use): boolean {
  const covers = (scope: string): boolean =>
    scope === bucket || (scope.startsWith(`${bucket}/`) && (prefix === undefined || `${bucket}/${prefix}`.startsWith(scope)));
  return !(isWrite && isReadOnly) && (scopes?.some(covers) ?? true);
}

export function isLimited({ scopes, isReadOnly, expiresMs }: KeyLimits): boolean {
  return (scopes ?? expiresMs) !== undefined || isReadOnly === true;
}
