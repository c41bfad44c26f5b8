/** How many more failures a pool tolerates, and what is wrong with it. A negative count means that the subject is unavailable. */
export interface PoolHealth {
  readonly containerCount: number;
  /** Those that tolerate the least come first; a long list is truncated. `failures` counts fault domains at the container's `rd_lvl`. */
  readonly containers: readonly { readonly name: string; readonly redundancyFactor: number; readonly failures: number }[];
  readonly serviceFailures: number;
  /** Undefined: unknown. */
  readonly managementFailures?: number | undefined;
  /** In the order in which to solve them, each with the command to run. */
  readonly problems: readonly { readonly text: string; readonly command: string }[];
}

/** Containers that one line names. */
const NAMES_MAX = 10;

/** The lines that follow DAOS's own in the health section of a pool. */
export function poolHealthLines(health: PoolHealth): string[] {
  const { containers, serviceFailures, managementFailures, problems } = health;
  const [weakest] = containers;
  const counts = [
    ...(weakest ? [`data ${Math.max(0, weakest.failures)} (container ${weakest.name})`] : []),
    `pool service ${failuresText(serviceFailures)}`,
    `management service ${failuresText(managementFailures)}`,
  ];
  const unavailable = unavailableContainers(health);
  const names = [...unavailable.slice(0, NAMES_MAX), ...(unavailable.length > NAMES_MAX ? ['...'] : [])];
  return [
    `- Failures tolerated: ${counts.join(', ')}`,
    ...(names.length > 0 ? [`- Unavailable containers: ${names.join(', ')}`] : []),
    ...problems.map(({ text }) => `- Problem: ${text}`),
    ...(problems[0] ? [`- Next command: ${problems[0].command}`] : []),
  ];
}

/** The problem of a pool whose query failed with `error`. */
export function silentPoolProblem(error: string): PoolHealth['problems'][number] {
  return { text: `the pool service does not respond, and may have lost its quorum: ${error}`, command: 'dmg system query' };
}

export function poolHealthJson(health: PoolHealth): Record<string, unknown> {
  const { containers, serviceFailures, managementFailures, problems } = health;
  return {
    failures_tolerated: {
      data: containers[0]?.failures ?? null,
      pool_service: serviceFailures,
      management_service: managementFailures ?? null,
    },
    unavailable_containers: unavailableContainers(health),
    container_count: health.containerCount,
    containers: containers.map(({ name, redundancyFactor, failures }) => ({
      name,
      rd_fac: redundancyFactor,
      failures_tolerated: failures,
    })),
    problems: problems.map(({ text, command }) => ({ text, command })),
    next_command: problems[0]?.command ?? null,
  };
}

function unavailableContainers({ containers }: PoolHealth): string[] {
  return containers.filter(({ failures }) => failures < 0).map(({ name }) => name);
}

function failuresText(failures: number | undefined): string {
  if (failures === undefined) return 'unknown';
  return failures < 0 ? 'none (no quorum)' : String(failures);
}
