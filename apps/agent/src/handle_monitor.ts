import { PoolNotFoundError, type ControlLog } from '@daos/control';
import { RateLimit, errorMessage, identifyProcess, type ProcessIdentity } from '@daos/gurt';

const POLL_MS = 3_000;
const COMPLAINT_INTERVAL_MS = 60_000;
/** Handles remembered at once; more are not watched, and expire with their pool or by the administrator. */
const HANDLES_MAX = 100_000;

/** Closes pool handles that a process left open when it ended. */
export type EvictHandles = (poolUuid: string, handles: readonly string[]) => Promise<void>;

interface Client {
  readonly process: ProcessIdentity;
  /** Its handles by the UUIDs of their pools. */
  readonly pools: Map<string, Set<string>>;
}

/** Which process holds which pool handles, by the notices of the client library. */
export class HandleMonitor {
  /** By pid and start: a pid may be given to another process before the end of the first one is seen. */
  private readonly clients = new Map<string, Client>();
  private readonly complaints = new RateLimit(COMPLAINT_INTERVAL_MS);
  private count = 0;
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly evict: EvictHandles,
    private readonly log: ControlLog,
    private readonly identify: (pid: number) => ProcessIdentity | undefined = identifyProcess,
  ) {}

  connected(pid: number, poolUuid: string, handle: string): void {
    const process = this.identify(pid);
    if (process) this.watch(process, poolUuid, [handle]);
    else this.log.debug(`process ${pid} is not visible to the agent; its pool handle ${handle} is not monitored`);
  }

  disconnected(pid: number, poolUuid: string, handle: string): void {
    const client = this.clientOf(pid);
    const handles = client?.pools.get(poolUuid);
    if (!client || !handles?.delete(handle)) return;
    this.count--;
    if (handles.size === 0) client.pools.delete(poolUuid);
    if (client.pools.size === 0) this.clients.delete(keyOf(client.process));
  }

  /** A process says that it ends: what it still holds is closed. */
  async exited(pid: number): Promise<void> {
    const client = this.clientOf(pid);
    if (client) await this.release(client);
  }

  /** Closes every handle that is watched. */
  async evictAll(): Promise<void> {
    await Promise.all([...this.clients.values()].map((client) => this.release(client)));
  }

  /** Closes what processes hold that have ended. */
  async poll(): Promise<void> {
    const ended = [...this.clients.values()].filter(({ process }) => this.identify(process.pid)?.startTicks !== process.startTicks);
    await Promise.all(ended.map((client) => this.release(client)));
    if (this.clients.size === 0) this.stop();
  }

  stop(): void {
    clearInterval(this.timer);
    this.timer = undefined;
  }

  private clientOf(pid: number): Client | undefined {
    const process = this.identify(pid);
    return process && this.clients.get(keyOf(process));
  }

  private watch(process: ProcessIdentity, poolUuid: string, added: Iterable<string>): void {
    const client = this.clients.get(keyOf(process)) ?? { process, pools: new Map<string, Set<string>>() };
    const handles = client.pools.get(poolUuid) ?? new Set<string>();
    for (const handle of added) {
      if (this.count >= HANDLES_MAX) {
        this.log.error(
          `limit of ${HANDLES_MAX} monitored pool handles reached; handle ${handle} of process ${process.pid} is not monitored`,
        );
        return;
      }
      if (!handles.has(handle)) this.count++;
      handles.add(handle);
    }
    this.clients.set(keyOf(process), client);
    client.pools.set(poolUuid, handles);
    this.timer ??= setInterval(() => void this.poll(), POLL_MS).unref();
  }

  /** Closes what a process holds. Handles that the servers cannot close now are watched on, and tried again by the next poll. */
  private async release({ process, pools }: Client): Promise<void> {
    this.clients.delete(keyOf(process));
    for (const handles of pools.values()) this.count -= handles.size;
    for (const [poolUuid, handles] of pools) {
      try {
        await this.evict(poolUuid, [...handles]);
        this.log.notice(`closed ${handles.size} handle(s) of pool ${poolUuid} that process ${process.pid} held`);
      } catch (error) {
        if (error instanceof PoolNotFoundError) continue;
        this.complaints.run(poolUuid, () => {
          this.log.error(`handles of pool ${poolUuid} could not be closed yet: ${errorMessage(error)}`);
        });
        this.watch(process, poolUuid, handles);
      }
    }
  }
}

function keyOf({ pid, startTicks }: ProcessIdentity): string {
  return `${pid}/${startTicks}`;
}
