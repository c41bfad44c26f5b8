import { createServer, type AddressInfo } from 'node:net';

import { cartClient } from '../../src/index.js';
import { ECHO } from '../helpers.js';

it('reports an endpoint that stays silent, before the call times out', async () => {
  const mute = createServer((socket) => socket.on('error', () => undefined).resume());
  await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
  const stop = new AbortController();
  const client = cartClient({ onSilence: () => stop.abort() });
  client.setGroup([{ rank: 0, uri: `ofi+tcp://127.0.0.1:${(mute.address() as AddressInfo).port}` }]);
  const call = client.call({ rank: 0, tag: 0 }, ECHO, { text: '', replyBytes: 0 }, { signal: stop.signal });
  await expect(call).rejects.toMatchObject({ der: 'CANCELED' });
  await client.close();
  mute.close();
});
