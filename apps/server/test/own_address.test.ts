import { hostname } from 'node:os';

import { awaitOwnAddress, findOwnAddress } from '../src/system/own_address.js';

const HERE = '127.0.0.1';
const ELSEWHERE = '192.0.2.1';

function find(replicas: string[], dns: Record<string, string>, hostName?: string) {
  const resolve = (host: string) => Promise.resolve(dns[host] === undefined ? [] : [dns[host]]);
  return findOwnAddress(
    '0.0.0.0',
    10001,
    replicas.map((host) => `${host}:10001`),
    { hostName, resolve },
  );
}

describe('a server finds its entry among the replicas', () => {
  const own = `${hostname()}.example`;

  it('by its host name, when DNS has no record or stale ones', async () => {
    expect(await find(['a', own, 'c'], {})).toMatchObject({ replica: `${own}:10001`, unresolved: [] });
    expect(await find(['a', own, 'c'], { a: HERE, [own]: ELSEWHERE })).toMatchObject({ replica: `${own}:10001` });
  });

  it('only by the name that it was given', async () => {
    expect(await find(['a.x', 'b.x', 'c.x'], { 'a.x': HERE }, 'b')).toMatchObject({ replica: 'b.x:10001' });
    expect(await find(['a.x', 'b.x', 'c.x'], { 'a.x': HERE }, 'd')).toMatchObject({ replica: undefined, unresolved: [] });
  });

  it('under an alias, as soon as that resolves', async () => {
    const dns: Record<string, string> = { a: ELSEWHERE };
    const log = { notice: () => void setImmediate(() => (dns['b'] = HERE)) };
    expect(await awaitOwnAddress(() => find(['a', 'b', 'c'], dns), log)).toMatchObject({ replica: 'b:10001' });
  });

  it('unless it is stopped while it waits', async () => {
    const stop = new AbortController();
    const log = { notice: () => stop.abort(new Error('interrupted')) };
    await expect(awaitOwnAddress(() => find(['a'], {}), log, stop.signal)).rejects.toThrow('interrupted');
  });
});
