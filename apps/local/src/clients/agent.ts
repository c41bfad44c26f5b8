import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import type { ManagedProcess } from '../process.js';
import { spawnOn, type ClientHost } from './client_host.js';
import { probePool } from './probes.js';
import type { Restartable } from './supervisor.js';

/** The `daos_agent` of a directory. It holds nothing, and clients find one that was restarted. */
export class LocalAgent implements Restartable {
  process: ManagedProcess;
  private readonly socket: string;

  constructor(private readonly host: ClientHost) {
    this.socket = join(host.folder.runDir, 'daos_agent.sock');
    this.process = this.spawn();
  }

  untilReady(signal?: AbortSignal): Promise<void> {
    return this.process.untilReady(() => existsSync(this.socket), 'daos_agent did not start', signal);
  }

  check(signal: AbortSignal): Promise<void> {
    return probePool(this.host.folder.runDir, signal);
  }

  restart(signal: AbortSignal): Promise<void> {
    this.process = this.spawn();
    return this.untilReady(signal);
  }

  private spawn(): ManagedProcess {
    // One that a killed agent left would look like the new one's.
    rmSync(this.socket, { force: true });
    return spawnOn(this.host, ['agent', 'daos_agent', '-o', this.host.folder.agentConfig]);
  }
}
