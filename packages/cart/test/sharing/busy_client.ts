// A client that echoes data through shared memory until it is killed. Argument: the URI of the server's rank.
import { cartClient } from '../../src/index.js';
import { ECHO } from '../helpers.js';
import { makeBusy, MIB, TO } from './fixture.js';

process.on('disconnect', () => process.exit());
const client = cartClient();
client.setGroup([{ rank: 0, uri: process.argv[2]! }]);
await makeBusy(client);
const data = [Buffer.alloc(8 * MIB, 9)];
for (;;) await client.call(TO, ECHO, { text: '', replyBytes: MIB }, { data });
