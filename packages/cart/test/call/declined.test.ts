import { clientOf, ECHO, MISSING, startServer } from '../helpers.js';

const TO = { rank: 0, tag: 0 };

it('a server that runs without its services is unreachable for their RPCs, and serves the others', async () => {
  const server = await startServer();
  const client = clientOf(server);
  server.declineUnregistered('it is being checked');
  const outcomes = await Promise.allSettled([client.call(TO, MISSING, {}), client.call(TO, ECHO, { text: 'on', replyBytes: 0 })]);
  await Promise.all([client.close(), server.close()]);
  expect(outcomes).toMatchObject([
    { reason: { der: 'UNREACH', detail: expect.stringContaining('it is being checked') } },
    { value: { output: { text: 'on' } } },
  ]);
});
