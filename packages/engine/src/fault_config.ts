import { DaosError, daosErrorFrom, type DerName } from '@daos/common';
import { faults, type FaultAttributeOptions } from '@daos/gurt';

/** One step in choosing which places fail. Each thread has its own count of what fired: ONCE is once in every thread. */
export type FaultChange =
  /** A `FailId` with a `FailMode`; 0 makes nothing fail any more. */
  | { readonly kind: 'location'; readonly failLoc: number }
  /** An argument for the place that fails. */
  | { readonly kind: 'value'; readonly failValue: number }
  /** How often a location with `FailMode.SOME` fires, for locations that are set from now on. */
  | { readonly kind: 'number'; readonly failNum: number }
  /** Adds an attribute to those of D_FI_CONFIG. */
  | { readonly kind: 'attribute'; readonly attribute: FaultAttributeOptions }
  /** Whether the attributes of D_FI_CONFIG may fire. */
  | { readonly kind: 'enabled'; readonly isEnabled: boolean };

/** A place that a test may make fail: throws then, and does nothing otherwise. `failId`: a `FailId`. */
export function failPoint(failId: number, der: DerName, what: string): void {
  if (faults.check(failId)) throw new DaosError(der, `${what} failed by fault injection`);
}

/** Takes over the faults that D_FI_CONFIG describes, in this thread. Throws INVAL or MISC that names file, line and key. */
export function configureFaults(): void {
  try {
    faults.configureFromEnvironment();
  } catch (error) {
    throw daosErrorFrom(error);
  }
}

/** Makes a change in this thread. Throws DER_INVAL, and DER_NOSYS for attributes when there is no D_FI_CONFIG. */
export function applyFaultChange(change: FaultChange): void {
  try {
    apply(change);
  } catch (error) {
    throw daosErrorFrom(error);
  }
}

function apply(change: FaultChange): void {
  switch (change.kind) {
    case 'location':
      faults.setFailLoc(change.failLoc);
      return;
    case 'value':
      faults.failValue = wholeNumber('fail value', change.failValue);
      return;
    case 'number':
      faults.failNum = wholeNumber('fail number', change.failNum);
      return;
    case 'attribute':
      if (!faults.isConfigured) throw new DaosError('NOSYS', 'fault injection is not configured; set D_FI_CONFIG');
      faults.setAttribute(change.attribute);
      return;
    case 'enabled':
      if (change.isEnabled) faults.enable();
      else faults.disable();
  }
}

function wholeNumber(name: string, value: number): number {
  if (!Number.isSafeInteger(value) || value < 0) throw new DaosError('INVAL', `invalid ${name}: ${value}`);
  return value;
}
