// A peer that tests stop and kill. Arguments: provider, host, and the URI of a server to call, if any.
import { clientOf, ECHO, startServer } from '../helpers.js';

const [provider, host = '', uri] = process.argv.slice(2);
const server = await startServer({ provider, host });
process.on('disconnect', () => process.exit());
process.on('message', ({ sentBytes, replyBytes, timeoutMs }: Record<string, number>) => {
  const client = clientOf(server);
  client.setGroup([{ rank: 0, uri: uri! }]);
  const options = { data: [Buffer.alloc(sentBytes!, 9)], timeoutMs: timeoutMs! };
  void client
    .call({ rank: 0, tag: 0 }, ECHO, { text: 'peer', replyBytes: replyBytes! }, options)
    .catch(() => undefined)
    .then(() => process.send!('ended'));
});
process.send!(server.uri);
