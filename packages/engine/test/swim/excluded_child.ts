/**
 * An engine of rank 3 whose group goes on without it. Arguments: folder, URI of rank 0. Says the ids of events that it
 * raises.
 */
import { ClusterEventReq } from '@daos/proto/shared/event';

import { startEngine } from '../../src/index.js';

const [dir = '', uri = ''] = process.argv.slice(2);
const engine = await startEngine({
  modules: [],
  targetCount: 1,
  storageDir: dir,
  socketDir: dir,
  standalone: {
    rank: 3,
    server: async (_module, _method, body) => {
      process.stdout.write(`${ClusterEventReq.decode(body).event?.id}\n`);
      return new Uint8Array(0);
    },
  },
});
await engine.xs.updateGroup(2, [
  { rank: 0, uri, incarnation: 100n },
  { rank: 3, uri: engine.uri, incarnation: 103n },
]);
