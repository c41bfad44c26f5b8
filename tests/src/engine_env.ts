/**
 * Pools wait for engines that are away: on a busy machine one takes long to be back, and a pool that goes on without it has other rules.
 * Threads that stay awake for the next message would take the processor from others, and so would looking for threads that are held up.
 */
export const ENGINE_ENV = { CRT_EVENT_DELAY: '600', D_BUSY_POLL: '0', DAOS_SCHED_UNIT_RUNTIME_MAX: '0' };

/** For `engineEnv`: pools exclude a dead rank after about 7 s. */
export const FAST_DETECTION = {
  SWIM_PROTOCOL_PERIOD_LEN: '500',
  SWIM_PING_TIMEOUT: '400',
  SWIM_SUSPECT_TIMEOUT: '5000',
  CRT_EVENT_DELAY: '1',
} as const;
