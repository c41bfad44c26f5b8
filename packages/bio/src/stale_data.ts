import { DaosError } from '@daos/common';

/** DER_DF_INVAL: a data file or device does not hold what the metadata tier refers to. It is older or shorter, or its blob map is lost. */
export class StaleDataError extends DaosError {
  constructor(detail: string, options?: ErrorOptions) {
    super('DF_INVAL', detail, options);
  }
}
