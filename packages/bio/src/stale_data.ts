import { DaosError } from '@daos/common';

/** A data file or device does not hold what the metadata tier refers to. It is older or shorter, or its blob map is lost. */
export class StaleDataError extends DaosError {
  constructor(detail: string, options?: ErrorOptions & { readonly der?: 'DF_INCOMPT' }) {
    super(options?.der ?? 'DF_INVAL', detail, options);
  }
}
