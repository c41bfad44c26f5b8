import { getLogger, parseUnsigned, type Environment } from '@daos/gurt';

/** Times and sizes of a Raft group. Times in milliseconds. */
export interface RaftParams {
  /** A follower that hears of no leader this long starts an election, up to as much again later by chance. */
  readonly electionTimeoutMs: number;
  /** An idle leader is heard of this often. */
  readonly heartbeatMs: number;
  /** A message without an answer is sent again after this time. */
  readonly resendMs: number;
  /** A leader that a majority has not answered for an election timeout steps down this much later. */
  readonly leaseGraceMs: number;
  /** Reads of the leader need no message while a majority has promised to elect nobody else. */
  readonly usesLeases: boolean;
  /** The log is cut when it holds this many applied entries. */
  readonly compactThreshold: number;
  /** Most entries of one append message. */
  readonly appendEntriesMax: number;
  /** Most bytes of one append message, unless a single entry has more. */
  readonly appendBytesMax: number;
  /** Append messages on their way to one follower. */
  readonly inflightMax: number;
}

export const RAFT_PARAMS: RaftParams = {
  electionTimeoutMs: 7000,
  heartbeatMs: 3000,
  resendMs: 1000,
  leaseGraceMs: 7000,
  usesLeases: true,
  compactThreshold: 256,
  appendEntriesMax: 32,
  appendBytesMax: 1024 * 1024,
  inflightMax: 64,
};

/** Clocks of two hosts run at rates that differ by less: a lease ends earlier by this part for its holder. */
export const LEASE_MARGIN = 0.05;
/** A new group elects its first leader within this part of the election timeout. */
export const FIRST_ELECTION_PART = 0.04;
/** For followers that lag, a leader keeps up to this many times `compactThreshold` entries ... */
export const LAG_FACTOR = 16;
/** ... or this many bytes; one that lags more gets a snapshot. */
export const LAG_BYTES_MAX = 64 * 1024 * 1024;

const log = getLogger('rdb');

/** The defaults, and what the environment says instead. Zero or what is no number is ignored, with a warning. */
export function raftParamsFromEnv(env: Environment = process.env): RaftParams {
  const of = (name: string, fallback: number): number => {
    const text = env[name]?.trim();
    if (!text) return fallback;
    const value = parseUnsigned(text, 1, 999_999_999);
    if (value !== undefined) return value;
    log.warn(`${name}="${text}" is not a positive number; using ${fallback}`);
    return fallback;
  };
  return {
    ...RAFT_PARAMS,
    electionTimeoutMs: of('RDB_ELECTION_TIMEOUT', RAFT_PARAMS.electionTimeoutMs),
    heartbeatMs: of('RDB_REQUEST_TIMEOUT', RAFT_PARAMS.heartbeatMs),
    leaseGraceMs: of('RDB_LEASE_MAINTENANCE_GRACE', RAFT_PARAMS.leaseGraceMs),
    usesLeases: !/^(0|false|no|off)$/i.test(env['RDB_USE_LEASES']?.trim() ?? ''),
    compactThreshold: of('RDB_COMPACT_THRESHOLD', RAFT_PARAMS.compactThreshold),
    appendEntriesMax: of('RDB_AE_MAX_ENTRIES', RAFT_PARAMS.appendEntriesMax),
    appendBytesMax: of('RDB_AE_MAX_SIZE', RAFT_PARAMS.appendBytesMax),
  };
}
