import type { PoolContainer } from '../../types.js';

/** A container's redundancy, as the container service reports it to its pool. */
export interface ContainerState extends PoolContainer {
  readonly redundancyFactor: number;
  readonly redundancyLevel: number;
  /** Fault domains that its objects can lose: the redundancy factor, or fewer where shards share a domain. */
  readonly tolerance: number;
  /** The map version at which it was created, or last set healthy. */
  readonly healthyVersion: number;
  /** `recovering`: it becomes healthy if the failed targets return with its data. `manual`: only its owner can set it healthy. */
  readonly unclean: 'recovering' | 'manual' | undefined;
  /** Scheduled scrubs leave it out. */
  readonly isScrubDisabled?: boolean;
  /** A scheduled snapshot that is still due, or whose time has passed. */
  readonly missedSnapshot?: { readonly name: string; readonly isOverdue: boolean } | undefined;
  /** An unfinished rollback or restore: the snapshot that clients read meanwhile, and its host while its handle is open. */
  readonly rewrite?: { readonly stable: bigint; readonly host: string | undefined } | undefined;
  /** The HLC value at which a handle with write access was last closed or evicted. */
  readonly writerClosedAt?: bigint;
}
