import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';

import { seededRandom } from '@daos/gurt';
import { seedsOf, until } from '@daos/gurt/testing';

import { openProvider } from '../../src/provider/choice.js';
import type { Channel, ChannelReceiver } from '../../src/provider/provider.js';
import { describeProviders } from './providers.js';

const SEEDS = seedsOf('provider/channel', 3);

describeProviders('a channel', ({ provider: name, host }) => {
  it.each(SEEDS)('delivers blocks of all sizes in order across pauses, before their memory is reused: seed %d', async (seed) => {
    const random = seededRandom(seed);
    const provider = openProvider(name, undefined);
    const received: Buffer[] = [];
    let place = Buffer.alloc(0);
    let isClosed = false;
    const receiver: ChannelReceiver = {
      receive: (chunk) => received.push(chunk),
      receiveShared: (buffer, length) => received.push(Buffer.from(buffer.subarray(0, length))),
      landingPlace: () => (random.below(2) === 0 ? undefined : (place = Buffer.alloc(1 + random.below(500_000)))),
      receiveLanded: (length) => received.push(place.subarray(0, length)),
      onDrain: () => undefined,
      close: () => (isClosed = true),
    };
    let far: Channel | undefined;
    const listener = await provider.listen(
      { host, port: 0 },
      { accept: (channel) => (far = channel).start(receiver), refuse: () => undefined },
    );
    const near = await new Promise<Channel>((resolve, reject) => provider.connect(listener.address, resolve, reject));
    near.start({ ...receiver, close: () => undefined });
    await until(() => far !== undefined);

    const sent: Buffer[] = [];
    for (let step = 0; step < 300; step++) {
      const blocks = Array.from({ length: 1 + random.below(3) }, () => randomBytes(random.below(2 ** random.below(20))));
      sent.push(Buffer.concat(blocks));
      near.send(blocks);
      near.afterSent(() => blocks.forEach((block) => block.fill(0)));
      if (random.below(50) === 0) far![random.below(2) === 0 ? 'pause' : 'resume']();
      if (random.below(2) === 0) await setImmediate();
    }
    far!.resume();
    const expected = Buffer.concat(sent);
    await until(() => isClosed || received.reduce((sum, { length }) => sum + length, 0) >= expected.length);
    expect(Buffer.concat(received).equals(expected)).toBe(true);
    near.closeAfterSent();
    await until(() => isClosed);
    far!.close();
    await listener.close();
  });
});
