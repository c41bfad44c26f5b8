import { optimizeSooner } from '@daos/gurt';
import { receiveDescriptors } from '@daos/native';

import { WIRE } from '../api/types/wire.js';
import { Registry } from '../wire/session.js';
import { serveChannel } from './channel.js';
import { ignoreJobSignals } from './signals.js';

// The bridge: serves one application and the children that it forks, and exits after the last of them.

ignoreJobSignals();
process.title = 'daos_bridge';
// The application may close the pipe or terminal that both write to.
process.stderr.on('error', () => undefined);
optimizeSooner();

const registry = new Registry();
const channels = new Set<Promise<void>>();

void receiveDescriptors(WIRE.constants.DAOS_WIRE_CONTROL_FD, ([socketFd, memoryFd]) => {
  if (socketFd === undefined || memoryFd === undefined) return;
  const served = serveChannel(socketFd, memoryFd, registry).finally(() => channels.delete(served));
  channels.add(served);
})
  .then(() => Promise.all(channels))
  .then(() => process.exit(0));
