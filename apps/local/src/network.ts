import { readFileSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';

export interface Network {
  readonly iface: string;
  readonly address: string;
}

/** Where servers and engines listen. */
export const LOOPBACK: Network = { iface: 'lo', address: '127.0.0.1' };

/** The IPv4 address that an interface's name, or an address, stands for now. Of several, `present` is preferred. */
export function addressOf(wanted: string, present?: string): string | undefined {
  const found = networks().filter(({ iface, address }) => wanted === iface || wanted === address);
  return (found.find(({ address }) => address === present) ?? found[0])?.address;
}

/** An interface may have no link. For a system that has run before, it may also be absent, as may an address. */
export function checkListen(wanted: string, hasRun: boolean): void {
  const mayAppear = isIPv4(wanted) ? wanted !== '0.0.0.0' : /^[a-z][\w.:-]{0,14}$/i.test(wanted);
  if ((hasRun && mayAppear) || addressOf(wanted) !== undefined || interfaceNames().includes(wanted)) return;
  const known = networks().map(({ iface, address }) => `${address} (${iface})`);
  throw new Error(`--listen ${wanted}: expected one of this host's addresses or interfaces: ${known.join(', ')}`);
}

function networks(): Network[] {
  return Object.entries(networkInterfaces()).flatMap(([iface, addresses = []]) =>
    addresses.filter(({ family }) => family === 'IPv4').map(({ address }) => ({ iface, address })),
  );
}

/** Also of those that are down. */
function interfaceNames(): string[] {
  return readFileSync('/proc/self/net/dev', 'utf8').match(/[^\s:]+(?=:)/g) ?? [];
}
