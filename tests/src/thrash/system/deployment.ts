import type { Daemon } from '../../local/local_service.js';

/** What runs the servers, the engines and the agent. */
export interface Deployment {
  /** Creates the system, with the pool `tank` and its container `home`. */
  start(hasOwnFileSystems: boolean): Promise<void>;
  daemons(): Daemon[];
  /** SIGKILL for all that runs on one host. */
  killHost(index: number): Promise<void>;
  /** As systemd would. */
  restartDead(): Promise<void>;
  close(): Promise<void>;
}
