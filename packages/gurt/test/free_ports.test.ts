import { createServer, type Server } from 'node:net';

import { PortClaims, findFreePorts, portsAreFree } from '../src/index.js';

const ALL_PORTS = 12_768;

describe('free ports', () => {
  const servers: Server[] = [];
  afterEach(() => servers.splice(0).forEach((server) => server.close()));

  async function take(port: number): Promise<void> {
    const server = createServer();
    servers.push(server);
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  }

  it('are a run that can be bound, below the ports of connections', async () => {
    const first = await findFreePorts(3);
    expect(first).toBeGreaterThanOrEqual(20_000);
    expect(first + 2).toBeLessThan(32_768);
    for (const port of [first, first + 1, first + 2]) await take(port);
    expect(await portsAreFree(first + 2, 1)).toBe(false);
    expect(await portsAreFree(first - 1, 2)).toBe(false);
  });

  it('are not those that are spoken for', async () => {
    const only = await findFreePorts(1);
    const taken = [
      [20_000, only - 20_000],
      [only + 1, 20_000 + ALL_PORTS - only - 1],
    ] as const;
    await expect(findFreePorts(2, { taken })).rejects.toMatchObject({ der: 'BUSY' });
  });

  it('belong to one who claims them, though nobody listens on them yet', async () => {
    const [one, other] = [new PortClaims(), new PortClaims()];
    const first = await one.find(3);
    expect(await portsAreFree(first, 3)).toBe(true);
    expect(await other.claim(first + 2, 1)).toBe(false);
    expect(await other.claim(first - 1, 2)).toBe(false);
    await one.release();
    expect(await other.claim(first, 3)).toBe(true);
    await other.release();
  });

  it('do not overlap when many look at once', async () => {
    const all = Array.from({ length: 40 }, () => new PortClaims());
    // without claims, two of these 40 runs overlap in nine of ten tries
    const firsts = (await Promise.all(all.map((claims) => claims.find(20)))).sort((a, b) => a - b);
    await Promise.all(all.map((claims) => claims.release()));
    expect(firsts.filter((first, i) => i > 0 && first < (firsts[i - 1] as number) + 20)).toEqual([]);
  });

  it('cannot be claimed while somebody listens', async () => {
    const claims = new PortClaims();
    const port = await claims.find(1);
    await take(port);
    await claims.release();
    expect(await claims.claim(port, 1)).toBe(false);
  });
});
