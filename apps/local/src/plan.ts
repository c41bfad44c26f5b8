import { usableCpus, type PortClaims } from '@daos/gurt';

import type { EnginePlan, FolderOptions, ServerPlan } from './folder.js';

const TARGETS_DEFAULT = 2;
/** Each target has its own compiled code, caches and reserve of space, which one host's clients rarely repay beyond this. */
const TARGETS_BY_CORES_MAX = 4;
const ENGINES_DEFAULT = 1;
const SERVERS_DEFAULT = 1;
/** Tags 0 and 1 (system, SWIM) come before the targets' own ports. */
const SYSTEM_TAGS = 2;

type PortRange = [first: number, count: number];

/** Chooses ports, and claims them for the system. */
class PortChooser {
  private readonly taken: PortRange[] = [];

  constructor(private readonly claims: PortClaims) {}

  /** Keeps clear of the ports of another system, also while that is stopped. */
  avoid(servers: readonly ServerPlan[]): void {
    for (const { port, engines } of servers) {
      this.taken.push([port, 1], ...engines.map(({ fabricPort, targets }): PortRange => [fabricPort, SYSTEM_TAGS + targets]));
    }
  }

  /** `given` by the user: if it is in use, who cannot bind it says so. Else those of `before` if they are free, or any. */
  async take(count: number, given: number | undefined, before?: number): Promise<number> {
    const wanted = given ?? (this.taken.some(([first]) => first === before) ? undefined : before);
    const isClaimed = wanted !== undefined && (await this.claims.claim(wanted, count));
    const first = isClaimed ? wanted : (given ?? (await this.claims.find(count, { taken: this.taken })));
    this.taken.push([first, count]);
    return first;
  }
}

/**
 * Of each engine. Half of the cores are left to the gateway, the mount and the applications of the same host. Never fewer than earlier
 * releases had, because programs choose object classes that need them.
 */
export function targetsForCores(cores: number, engines: number): number {
  return Math.max(TARGETS_DEFAULT, Math.min(TARGETS_BY_CORES_MAX, Math.floor(cores / 2 / engines)));
}

/** Ports and targets of a new system. Ports that the options name are taken as they are; servers and engines count up from them. */
export async function planServers(options: FolderOptions, claims: PortClaims): Promise<ServerPlan[]> {
  const ports = new PortChooser(claims);
  const [serverCount, engineCount] = [options.servers ?? SERVERS_DEFAULT, options.engines ?? ENGINES_DEFAULT];
  const targets = options.targets ?? (options.targetsByCores ? targetsForCores(usableCpus(), serverCount * engineCount) : TARGETS_DEFAULT);
  const rangeLength = SYSTEM_TAGS + targets;
  const servers: ServerPlan[] = [];
  let engineNumber = 0;
  for (let server = 0; server < serverCount; server++) {
    const port = await ports.take(1, options.port === undefined ? undefined : options.port + server);
    const engines: EnginePlan[] = [];
    for (let engine = 0; engine < engineCount; engine++) {
      const wanted = options.fabricPort === undefined ? undefined : options.fabricPort + engineNumber * rangeLength;
      engines.push({ targets, fabricPort: await ports.take(rangeLength, wanted) });
      engineNumber++;
    }
    servers.push({ port, engines });
  }
  return servers;
}

/**
 * The plan of an existing system; ports that somebody else has taken meanwhile are chosen again. A copy leaves all its ports to the original,
 * whose clients may be waiting for them.
 */
export async function replanServers(
  old: readonly ServerPlan[],
  options: FolderOptions,
  dir: string,
  claims: PortClaims,
  isCopy = false,
): Promise<ServerPlan[]> {
  refuseOtherShape(old, options, dir);
  const ports = new PortChooser(claims);
  if (isCopy) ports.avoid(old);
  const servers: ServerPlan[] = [];
  let engineNumber = 0;
  for (const [index, server] of old.entries()) {
    // Other hosts know this port from their invitations.
    const invited = options.listen === undefined || isCopy ? undefined : server.port;
    const port = await ports.take(1, options.port === undefined ? invited : options.port + index, server.port);
    const engines: EnginePlan[] = [];
    for (const { targets, fabricPort } of server.engines) {
      const length = SYSTEM_TAGS + targets;
      const given = options.fabricPort === undefined ? undefined : options.fabricPort + engineNumber * length;
      engines.push({ targets, fabricPort: await ports.take(length, given, fabricPort) });
      engineNumber++;
    }
    servers.push({ port, engines });
  }
  return servers;
}

/** A server with one engine for each of `count` disks. Those that run keep their `chosen` ports; `old` is as for `replanServers`. */
export async function planDiskServers(
  { count, targets, chosen }: { readonly count: number; readonly targets: number; readonly chosen: readonly ServerPlan[] },
  old: readonly ServerPlan[],
  options: FolderOptions,
  claims: PortClaims,
  isCopy: boolean,
): Promise<ServerPlan[]> {
  const ports = new PortChooser(claims);
  ports.avoid(isCopy ? old : chosen);
  const [servers, length] = [[...chosen], SYSTEM_TAGS + targets];
  for (let index = chosen.length; index < count; index++) {
    const before = old[index];
    const invited = options.listen === undefined || isCopy ? undefined : before?.port;
    const port = await ports.take(1, options.port === undefined ? invited : options.port + index, before?.port);
    const given = options.fabricPort === undefined ? undefined : options.fabricPort + index * length;
    servers.push({ port, engines: [{ targets, fabricPort: await ports.take(length, given, before?.engines[0]?.fabricPort) }] });
  }
  return servers;
}

/** The control and fabric ports. */
export function portsOf(servers: readonly ServerPlan[]): number[] {
  const ofEngine = ({ fabricPort, targets }: EnginePlan): number[] =>
    Array.from({ length: SYSTEM_TAGS + targets }, (_, tag) => fabricPort + tag);
  return servers.flatMap(({ port, engines }) => [port, ...engines.flatMap(ofEngine)]);
}

function refuseOtherShape(old: readonly ServerPlan[], options: FolderOptions, dir: string): void {
  const engines = old[0]?.engines ?? [];
  const targets = engines[0]?.targets ?? 0;
  const isSame =
    (options.servers ?? old.length) === old.length &&
    (options.engines ?? engines.length) === engines.length &&
    (options.targets ?? targets) === targets;
  if (isSame) return;
  const servers = old.length === 1 ? '' : `${old.length} servers with `;
  throw new Error(
    `${dir} holds a system of ${servers}${engines.length} engine(s) of ${targets} target(s); start it without --servers, --engines and --targets, or choose another --dir`,
  );
}
