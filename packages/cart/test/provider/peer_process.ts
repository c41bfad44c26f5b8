// A peer that tests stop and kill. Arguments: provider, host, and the URI of a server to call.
import { cartClient } from '../../src/index.js';
import { ECHO, MISSING, startServer } from '../helpers.js';

const TO = { rank: 0, tag: 0 };

const [provider, host = '', uri] = process.argv.slice(2);
const server = await startServer({ provider, host });
process.on('disconnect', () => process.exit());
const client = cartClient();
client.setGroup([{ rank: 0, uri: uri! }]);
// connects, so that a later timeout covers only its transfer
await client.call(TO, MISSING, {}).catch(() => undefined);
process.on('message', ({ sentBytes, replyBytes, timeoutMs }: Record<string, number>) => {
  const options = { data: [Buffer.alloc(sentBytes!, 9)], timeoutMs: timeoutMs! };
  const ended = () => process.send!('ended');
  client.call(TO, ECHO, { text: 'peer', replyBytes: replyBytes! }, options).then(ended, ended);
});
process.send!(server.uri);
