import { isLabel } from '@daos/common';

const SCOPES_MAX = 100;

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

/** Whether `outer` allows all that `inner` does, for at least as long. */
export function isWithin(inner: KeyLimits, outer: KeyLimits): boolean {
  const isCovered = (scope: string): boolean => {
    const [bucket = '', ...names] = scope.split('/');
    return limitsAllow(outer, { bucket, prefix: names.join('/'), isWrite: false });
  };
  return (
    (inner.scopes?.every(isCovered) ?? outer.scopes === undefined) &&
    (inner.isReadOnly === true || !outer.isReadOnly) &&
    (inner.expiresMs ?? Infinity) <= (outer.expiresMs ?? Infinity)
  );
}

/** Why a key cannot have these scopes. `name` is that of the option or element that has given them. */
export function flawOfScopes(scopes: readonly string[], name: string): string | undefined {
  const invalid = scopes.find((scope) => !isLabel(scope.split('/', 1).join('')) || scope.includes('*'));
  if (invalid !== undefined) return `${name} "${invalid}": expected a bucket's name, or NAME/PREFIX without wildcards`;
  const keyless = scopes.find((scope) => scope.includes('//'));
  if (keyless !== undefined) return `${name} ${JSON.stringify(keyless)} matches no key: write one slash in place of several`;
  return scopes.length > SCOPES_MAX ? `${name} can be given at most ${SCOPES_MAX} times` : undefined;
}

export function isLimited({ scopes, isReadOnly, expiresMs }: KeyLimits): boolean {
  return (scopes ?? expiresMs) !== undefined || isReadOnly === true;
}
