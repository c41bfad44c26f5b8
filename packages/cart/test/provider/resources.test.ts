import { jest } from '@jest/globals';

import { LIBFABRIC_PROVIDERS } from '@daos/common/internal';
import { until } from '@daos/gurt/testing';
import { libfabric, type FabricEndpoint } from '@daos/native/internal';

import { FabricProvider } from '../../src/provider/libfabric/fabric_provider.js';
import type { Channel } from '../../src/provider/provider.js';
import { clientOf, startServer, SUM } from '../helpers.js';
import { describeFabric, FABRIC } from './providers.js';

const BYTES = 1024 * 1024;

/** Two of three posts of each kind find no resources. */
function starved(endpoint: FabricEndpoint, refused: Set<string>): FabricEndpoint {
  for (const name of ['receive', 'send', 'read'] as const) {
    const post = endpoint[name].bind(endpoint) as (...args: unknown[]) => void;
    let calls = 0;
    const value = (...args: unknown[]): void => {
      if (++calls % 3 === 0) return post(...args);
      refused.add(name);
      throw Object.assign(new Error('no resources'), { code: 'EAGAIN' });
    };
    Object.defineProperty(endpoint, name, { value });
  }
  return endpoint;
}

describeFabric('a provider of libfabric', () => {
  afterEach(() => jest.restoreAllMocks());

  it('retries operations that fail with FI_EAGAIN', async () => {
    const { Endpoint } = libfabric();
    const refused = new Set<string>();
    jest.spyOn(libfabric(), 'Endpoint').mockImplementation((origin) => starved(new Endpoint(origin), refused));
    const server = await startServer(FABRIC);
    const client = clientOf(server);
    try {
      const { output } = await client.call({ rank: 0, tag: 0 }, SUM, {}, { data: [Buffer.alloc(BYTES, 1)] });
      expect([output.sum, refused.size]).toEqual([BYTES, 3]);
    } finally {
      await client.close();
      await server.close();
    }
  });

  it('counts a connection against its limit from the request until it is closed', async () => {
    const provider = new FabricProvider(FABRIC.provider, LIBFABRIC_PROVIDERS.get(FABRIC.provider)!, 2);
    const accepted: Channel[] = [];
    const listener = await provider.listen(
      { ...FABRIC, port: 0 },
      { accept: (channel) => accepted.push(channel), refuse: () => undefined },
    );
    const cancels: (() => void)[] = [];
    const connects = (): Promise<boolean> =>
      new Promise((resolve) =>
        cancels.push(
          provider.connect(
            listener.address,
            () => resolve(true),
            () => resolve(false),
          ),
        ),
      );
    try {
      expect((await Promise.all(Array.from({ length: 5 }, connects))).filter(Boolean)).toHaveLength(2);
      await until(() => accepted.length === 2);
      accepted[0]!.close();
      expect(await connects()).toBe(true);
    } finally {
      for (const cancel of cancels) cancel();
      for (const channel of accepted) channel.close();
      listener.abortHandshakes();
      await listener.close();
    }
  });
});
