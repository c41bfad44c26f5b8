import { pause } from '@daos/common';
import type { ControlLog } from '@daos/control';
import { RateLimit, errorMessage } from '@daos/gurt';

import { listenHost, type ServerConfig } from './config/server_config.js';
import { DaosServer, type ServerOptions } from './server.js';

const RETRY_MS = 2_000;
const COMPLAINT_MS = 60_000;

type ServeOptions = ServerOptions & { readonly signal: AbortSignal };

/**
 * Runs a server until `signal` aborts. Its listeners, its replica and its engines all depend on the host's addresses, so it is restarted as a
 * whole when one changes. Throws what the first start throws, or the signal's reason during any start.
 */
export async function serve(config: ServerConfig, log: ControlLog, options: ServeOptions): Promise<void> {
  let server = await DaosServer.start(config, log, options);
  for (;;) {
    const change = await server.addresses.untilChange(options.signal);
    if (change !== undefined) log.notice(`${change}: restarting the server and its engines`);
    await server.stop();
    if (change === undefined) return;
    server = await restart(config, log, { ...options, former: server.own });
  }
}

/** Retries, because the network may still be changing. */
async function restart(config: ServerConfig, log: ControlLog, options: ServeOptions): Promise<DaosServer> {
  const complaints = new RateLimit(COMPLAINT_MS);
  for (;;) {
    options.signal.throwIfAborted();
    try {
      return await DaosServer.start({ ...config, listenHost: listenHost(config.controlInterface, config.replicas) }, log, options);
    } catch (error) {
      complaints.run('restart', () => log.error(`the server cannot restart yet: ${errorMessage(error)}`));
    }
    await pause(RETRY_MS, options.signal);
  }
}
