import { networkInterfaces, type NetworkInterfaceInfo } from 'node:os';

import { pause } from '@daos/common';

const PERIOD_MS = 1_000;

type Interfaces = NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, 'address' | 'family'>[]>;

/** Notices when an IP address that this server has announced is replaced by another, as with a new DHCP lease. */
export class AddressWatch {
  /** The interface of each address. */
  private readonly watched = new Map<string, string>();

  constructor(private readonly interfaces: () => Interfaces = networkInterfaces) {}

  /** Ignores an address that no interface has, such as the wildcard. */
  add(address: string): void {
    const found = Object.entries(this.interfaces()).find(([, entries]) => entries?.some((entry) => entry.address === address));
    if (found) this.watched.set(address, found[0]);
  }

  /** Describes the change, if there is one. An interface that is down or has no address may get the same one back. */
  change(): string | undefined {
    const interfaces = this.interfaces();
    for (const [address, name] of this.watched) {
      const current = (interfaces[name] ?? []).filter(({ family }) => family === 'IPv4').map((entry) => entry.address);
      if (current.length > 0 && !current.includes(address))
        return `the address of ${name} has changed from ${address} to ${current.join(', ')}`;
    }
    return undefined;
  }

  /** Resolves with the first change, or with undefined when `signal` aborts. */
  async untilChange(signal: AbortSignal): Promise<string | undefined> {
    for (; !signal.aborted; await pause(PERIOD_MS, signal)) {
      try {
        const change = this.change();
        if (change !== undefined) return change;
      } catch {
        // Listing the interfaces needs a file descriptor; a shortage of those must not end the server.
      }
    }
    return undefined;
  }
}
