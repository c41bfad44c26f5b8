import type { ControlLog, RpcTransport } from '@daos/control';

import type { ServerConfig } from './config/server_config.js';
import type { EventHub } from './events/event_hub.js';
import type { Harness } from './harness/harness.js';
import type { EngineInstance } from './harness/instance.js';
import type { SsdMonitor } from './ssd/ssd_monitor.js';
import type { HostCaller } from './system/host_caller.js';
import type { ManagementService } from './system/management_service.js';

/** The parts of a running server that its RPC handlers work with. */
export interface ServerContext {
  readonly config: ServerConfig;
  readonly log: ControlLog;
  readonly harness: Harness;
  readonly ms: ManagementService;
  readonly events: EventHub;
  readonly ssds: SsdMonitor<EngineInstance>;
  /** This server's calls to others. */
  readonly transport: RpcTransport;
  readonly hosts: HostCaller;
}

/** What log collection looks at: a running server, or its configuration without engines. */
export interface LogSource {
  readonly config: ServerConfig;
  readonly harness: Pick<Harness, 'instances'>;
}
