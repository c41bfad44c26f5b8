import type { Administrator } from './administrator.js';
import { FABRIC_PORT, type Cluster, type Host } from './cluster.js';
import { imageOf } from './devices/data_disks.js';
import { CLIENTS, IMAGE_AGE_MS_MIN } from './faults.js';

const FIRST_TARGET_TAG = 2;
/** The share of a disk's requests that fails with `ioErrors`. */
const IO_ERROR_RATE = 0.03;

/** Defines the faults that the simulator does not know. */
export function defineFaults(cluster: Cluster, admin: Administrator, fillPool: (forMs: number) => void): void {
  const { simulation, internet, servers, settings } = cluster;
  const define = (name: string, strike: (host: Host, forMs: number) => (() => unknown) | undefined): void =>
    simulation.defineFault(name, (host, forMs) => {
      const end = strike(host, forMs);
      if (end) simulation.after(forMs, end);
    });
  const cut = (one: readonly Host[], isOther: (id: number) => boolean): (() => void) => {
    const isOne = (id: number): boolean => one.some((host) => host.id === id);
    return simulation.network.impose({ isCut: true, applies: (from, to) => (isOne(from) && isOther(to)) || (isOne(to) && isOther(from)) });
  };
  define('kill', (host) => {
    host.kill();
    return () => host.release();
  });
  define('stop', (host, forMs) => void cluster.stop(host, () => simulation.after(forMs, () => host.release())));
  define('upgrade', (host, forMs) => {
    cluster.stop(host, () => {
      cluster.install(host);
      simulation.after(forMs, () => host.release());
    });
    return undefined;
  });
  define('poolUpgrade', () => void admin.upgradePool());
  define('brokenLink', (host) => cut([host], (id) => id === (host.id + 1) % servers.length));
  define('blockedPort', (host) => internet.block(host, FABRIC_PORT + FIRST_TARGET_TAG));
  define('ioErrors', (host) => {
    const ends = host.disks.map((disk) => disk.impair(IO_ERROR_RATE));
    return () => ends.forEach((end) => end());
  });
  define('deadDisk', (host) => host.disk.impair(1));
  define('fullPool', (_, forMs) => void fillPool(forMs));
  define('isolation', (host) => {
    const side = [host, simulation.processNamed(CLIENTS[0] ?? '')];
    return cut(side, (id) => !side.some((one) => one.id === id));
  });
  for (const how of ['exclude', 'drain'] as const) {
    define(how, ({ id: rank }) => {
      const removed = admin.remove(rank, how);
      return () => removed.then(() => admin.reintegrate(rank));
    });
  }
  define('extend', () => void (settings.hasSpare && admin.extend(settings.ranks)));
  define('replace', (host, forMs) => {
    void admin.replace(host.id, settings.ranks).then(() => {
      host.kill();
      simulation.after(forMs, () => host.release());
    });
    return undefined;
  });
  define('idle', () => undefined);
  define('oldImage', (host, forMs) => {
    const restore = imageOf(host);
    simulation.after(IMAGE_AGE_MS_MIN + forMs, () => {
      host.hold();
      restore();
      host.release();
    });
    return undefined;
  });
}
