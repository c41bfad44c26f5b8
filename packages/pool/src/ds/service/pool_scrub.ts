import type { PoolDamagedObject, PoolScrubStatus } from '../../scrub_rpc.js';

/** What is known to be wrong with a pool's data. The entries of a destroyed container end a little later. */
export interface PoolDamage extends Omit<PoolScrubStatus, 'objects'> {
  /** An object has one for each of its damaged groups. */
  readonly objects: readonly Omit<PoolDamagedObject, 'label'>[];
  /** Devices that have shown errors, and are being scrubbed: any of their copies may be corrupt. */
  readonly suspects: readonly { readonly rank: number }[];
}

/** Verifies the data of a pool and records its damage, for as long as its service leads. */
export interface PoolScrub {
  readonly damage: PoolDamage;
  /** A `ScrubAction`. A query has the entries verified again, and waits a moment for that. */
  act(action: number): Promise<void>;
  /** Orders a scrub of all groups that these ranks have a shard of. */
  verifyRanks(ranks: readonly number[]): Promise<void>;
  /** How many groups with lost data rebuilds have met since the last call. */
  takeRebuildLosses(): number;
}
