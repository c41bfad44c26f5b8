import type { ControlLog } from '@daos/control';
import { Upkeep, errorMessage } from '@daos/gurt';

import type { EngineInstance } from '../instance.js';

const PERIOD_MS = 1_000;
/** The helper logs each attempt. */
const MOUNT_RETRY_MS = 10_000;

export interface MountWatchOptions {
  readonly log: ControlLog;
  /** Keeps formats out while `run` runs. */
  readonly exclusively: (run: () => Promise<void>) => Promise<void>;
  readonly stopTimeoutMs: number;
}

/** Starts an engine on a disk that is mounted late, also over storage that was formatted in its absence. */
export class MountWatch extends Upkeep {
  private isStopped = false;
  private mountTriedAtMs = -Infinity;

  constructor(
    private readonly instance: EngineInstance,
    private readonly watch: MountWatchOptions,
  ) {
    super(() => this.look().then(() => false), {
      retryMs: PERIOD_MS,
      onFailure: (error) => watch.log.debug(`cannot check the storage of engine ${instance.index}: ${errorMessage(error)}`),
    });
  }

  override stop(): Promise<void> {
    this.isStopped = true;
    return super.stop();
  }

  /** `isCommanded`: an administrator starts the rank, so storage that was copied into place is complete. */
  async look(isCommanded = false): Promise<void> {
    const { instance, watch } = this;
    const { storage } = instance;
    if (await this.hasNewMetadata(isCommanded)) {
      await watch.exclusively(async () => {
        if (!(await this.hasNewMetadata(isCommanded))) return;
        // An orderly stop would write to the disk that has just been mounted.
        await instance.stop('SIGKILL', watch.stopTimeoutMs);
        this.startOn(storage.mount);
      });
    } else if (instance.state === 'Ready') {
      await storage.dropReplacedData();
    } else if (this.lacksMount()) {
      if (performance.now() - this.mountTriedAtMs < MOUNT_RETRY_MS) return;
      this.mountTriedAtMs = performance.now();
      await watch.exclusively(async () => {
        await storage.mountMetadata();
        if (this.lacksMount() && !this.isStopped) instance.start();
      });
    } else if (instance.state === 'Stopped' && instance.lastError !== '' && (await storage.hasDataArrived())) {
      this.startOn(storage.dataFolders.join(', '));
    }
  }

  /** Without its metadata the engine has no rank, so no command could start it. */
  private lacksMount(): boolean {
    const { state, lastError, hasSeenStorage } = this.instance;
    return state === 'Stopped' && lastError !== '' && !hasSeenStorage;
  }

  private async hasNewMetadata(isCommanded: boolean): Promise<boolean> {
    const { instance } = this;
    return (isCommanded || (await instance.storage.hasMetadataArrived())) && instance.hasOtherStorage();
  }

  private startOn(directory: string): void {
    if (this.isStopped) return;
    this.watch.log.notice(`formatted storage has appeared at ${directory}: starting engine ${this.instance.index} on it`);
    this.instance.start();
  }
}
