import type { Uuid } from '@daos/common';
import type { DcOptions, DcPool } from '@daos/pool/dc';
import type { PropEntry } from '@daos/pool/rpc';

import type { ContChecksum, ContInfo } from '../types.js';
import type { Generation } from './generation.js';

/** A container handle. Every call throws DER_NO_HDL when the handle was closed, or evicted and not replaced. */
export interface DcCont {
  readonly pool: DcPool;
  readonly uuid: Uuid;
  readonly label: string | undefined;
  /** Changes with `reconnect`. */
  readonly handle: Uuid;
  /**
   * Present when the pool reconnects. Call it after DER_NO_HDL with the handle that the request named, then resend with `handle`. That stays
   * the same if the service still knows it, so pause between retries. Throws DER_NO_HDL when the container cannot be opened again, and
   * DER_TIMEDOUT when the agent or the system stays unavailable until the deadline.
   */
  readonly reconnect?: ((staleHandle: Uuid, options?: DcOptions) => Promise<void>) | undefined;
  /** Present with `reconnect`. Any other handle stays in its generation, and can only read once that has ended. */
  readonly generation?: Generation | undefined;
  /** Open flags (ContOpenFlag). */
  readonly flags: number;
  readonly writable: boolean;
  /** Another process has opened it: closing it here leaves it open there. */
  readonly isShared: boolean;
  /** Capability bits (ContCapa). */
  readonly capas: number;
  readonly checksum: ContChecksum | undefined;
  /** rd_fac, rd_lvl and the object layout version, for placement. */
  readonly redundancyFactor: number;
  readonly redundancyLevel: number;
  readonly objectVersion: number;
  /** How many records a cell of an erasure-coded array has. */
  readonly cellRecords?: number | undefined;
  /** As the open reply had it. */
  readonly info: ContInfo;
}

export interface DcContCreateOptions extends DcOptions {
  readonly uuid?: Uuid | undefined;
  readonly label?: string | undefined;
  readonly props?: readonly PropEntry[] | undefined;
}
