import { randomBytes } from 'node:crypto';
import { join } from 'node:path';

import { WebConsole, type HostReport } from '@daos/console-app';
import { ControlClient, loadControlConfig } from '@daos/control';

import type { SystemFolder } from '../folder.js';
import { LOOPBACK } from '../network.js';
import { readState, writeState } from '../state_file.js';
import { rememberedPort } from './remembered_port.js';

const TOKEN_BYTES = 24;

export interface LocalConsole {
  readonly loginUrl: string;
  close(): Promise<void>;
}

/** Serves the web console from this process, with the port and the token of the first start. */
export async function startConsole(
  folder: SystemFolder,
  onStep: (step: string) => void,
  queryHost: () => Promise<HostReport>,
): Promise<LocalConsole> {
  const [portFile, tokenFile] = [join(folder.dir, 'console.port'), join(folder.dir, 'console.token')];
  if (readState(tokenFile) === '') await writeState(tokenFile, `${randomBytes(TOKEN_BYTES).toString('base64url')}\n`);
  const port = await rememberedPort(portFile, 'the console', onStep);
  const client = new ControlClient(await loadControlConfig(folder.controlConfig));
  const webConsole = await WebConsole.start(client, { listen: `${LOOPBACK.address}:${port}`, tokenFile }, queryHost);
  return { loginUrl: webConsole.loginUrl, close: () => webConsole.close().finally(() => client[Symbol.dispose]()) };
}
