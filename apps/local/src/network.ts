import { networkInterfaces } from 'node:os';

/** Where servers and engines listen. */
export interface Network {
  readonly iface: string;
  readonly address: string;
}

export const LOOPBACK: Network = { iface: 'lo', address: '127.0.0.1' };

/** By the name of an interface or its first IPv4 address, which is the one that engines use. */
export function findNetwork(wanted: string): Network {
  const networks = Object.entries(networkInterfaces()).flatMap(([iface, addresses]) => {
    const address = addresses?.find(({ family }) => family === 'IPv4')?.address;
    return address === undefined ? [] : [{ iface, address }];
  });
  const found = networks.find(({ iface, address }) => wanted === iface || wanted === address);
  if (found) return found;
  const known = networks.map(({ iface, address }) => `${address} (${iface})`).join(', ');
  throw new Error(`--listen ${wanted}: expected one of this host's addresses or interfaces: ${known}`);
}
