import { DaosError } from '@daos/common';
import { parseUnsigned } from '@daos/gurt';

export interface SwimParameters {
  /** One member is pinged per period. */
  readonly periodMs: number;
  /** A suspect that does not object for this long is dead. 0: at once. */
  readonly suspectTimeoutMs: number;
  /** How long a ping may take before others are asked to ping. */
  readonly pingTimeoutMs: number;
  /** How many others are asked. */
  readonly subgroupSize: number;
}

export const SWIM_DEFAULTS: SwimParameters = {
  periodMs: 1000,
  suspectTimeoutMs: 20_000,
  pingTimeoutMs: 900,
  subgroupSize: 2,
};

/** Updates in a message besides the states of its two ends. */
export const PIGGYBACK_MAX = 8;
/** An update is sent this often, then it is taken for known. */
export const PIGGYBACK_SENDS_MAX = 50;
/** A new member pings nobody for so many periods. */
export const QUIET_PERIODS = 3;

/** One of the members that are taken for dead is pinged once in so many periods. */
export const RECONNECT_PERIODS = 5;

const MS_MAX = 3_600_000;
const SUBGROUP_MAX = 64;

type Env = Readonly<Record<string, string | undefined>>;

/**
 * The defaults with what SWIM_PROTOCOL_PERIOD_LEN, SWIM_SUSPECT_TIMEOUT, SWIM_PING_TIMEOUT (ms) and SWIM_SUBGROUP_SIZE say.
 * Throws DER_INVAL for a value that is no whole number in range.
 */
export function swimParametersOf(env: Env): SwimParameters {
  return {
    periodMs: integerOf(env, 'SWIM_PROTOCOL_PERIOD_LEN', 1, MS_MAX) ?? SWIM_DEFAULTS.periodMs,
    suspectTimeoutMs: integerOf(env, 'SWIM_SUSPECT_TIMEOUT', 0, MS_MAX) ?? SWIM_DEFAULTS.suspectTimeoutMs,
    pingTimeoutMs: integerOf(env, 'SWIM_PING_TIMEOUT', 1, MS_MAX) ?? SWIM_DEFAULTS.pingTimeoutMs,
    subgroupSize: integerOf(env, 'SWIM_SUBGROUP_SIZE', 0, SUBGROUP_MAX) ?? SWIM_DEFAULTS.subgroupSize,
  };
}

function integerOf(env: Env, name: string, min: number, max: number): number | undefined {
  const text = env[name];
  if (text === undefined || text === '') return undefined;
  const value = parseUnsigned(text.trim(), min, max);
  if (value === undefined) {
    throw new DaosError('INVAL', `${name}="${text}" is not an integer from ${min} to ${max}`);
  }
  return value;
}
