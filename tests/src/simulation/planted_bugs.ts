/** A replacement in the compiled production code. */
export interface SourceChange {
  /** Below `packages/`. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

const RAISE = 'while (!attempts.isWithinBound()) await attempts.raiseBound();';

/** Each undoes a guarantee, and the simulation has to notice. */
export const PLANTED_BUGS: Readonly<Record<string, SourceChange>> = {
  /** A target serves without a lease. */
  lease: { file: 'pool/dist/src/ds/lease/target_lease.js', from: ' return NO_QUORUM;\n', to: ' return undefined;\n' },
  /** A transaction is decided without a redundancy group that is away. */
  decision: { file: 'dtx/dist/src/ds/resync/decider.js', from: 'needsAll && ', to: 'false && ' },
  /** A write that has failed is not cancelled. */
  cancellation: { file: 'object/dist/src/dc/retry.js', from: 'if (given.write) writeFailed(', to: 'if (false) writeFailed(' },
  /** The bound of a file is raised after the write. */
  bound: {
    file: 'object/dist/src/dc/retry.js',
    from: `${RAISE}\n      attempts.checkGeneration();\n      try {\n        return await attempts.next();`,
    to: `attempts.checkGeneration(); try { const result = await attempts.next(); ${RAISE} return result;`,
  },
  /** Reports of broken links are ignored. */
  reports: { file: 'pool/dist/src/ds/faults/failure_watch.js', from: 'links: this.lastingLinks(reports, nowMs)', to: 'links: []' },
  /** Storage that has gone back in time is trusted. */
  rollback: { file: 'rdb/dist/src/history/storage_history.js', from: 'return witnessed > ', to: 'return false && witnessed > ' },
  /** A client waits for a silent rank instead of asking another. */
  hedging: { file: 'common/dist/src/hedged.js', from: 'HEDGE_AFTER_MS = 200', to: 'HEDGE_AFTER_MS = 2e5' },
  /** A leader that receives nothing steps down without a successor. */
  handover: {
    file: 'rdb/dist/src/raft/raft.js',
    from: 'isLost(nowMs)) this.resign(this.hard.term,',
    to: 'isLost(nowMs)) this.follow(this.hard.term, void 0,',
  },
  /** A batch of removals leaves the files' data behind. */
  unlink: {
    file: 'dfs/dist/src/keyspace/removal.js',
    from: 'await change.remove(files);',
    to: 'for (const file of files) await change.erase(file);',
  },
  /** A gateway trusts its leases until it hears of their recall. */
  cache: {
    file: 'dfs/dist/src/keyspace/cache/key_cache.js',
    from: 'this.leases.coversForMs(lease, at) > 0',
    to: 'at > lease.heldSince',
  },
  /** Storing a pool map needs a new block. */
  reserve: {
    file: 'native/dist/src/files/reserved_file.js',
    from: 'await open(path, OVERWRITE,',
    to: 'await open(path, OVERWRITE | constants.O_TRUNC,',
  },
};
