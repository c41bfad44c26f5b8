import { createHash, timingSafeEqual } from 'node:crypto';
import { isIP } from 'node:net';

import type { Settings } from './settings.js';

/**
 * Checks the Host header against DNS rebinding, which needs a name that the attacker controls: every IP address passes. So does every port,
 * which tunnels and proxies change.
 */
export function isAllowedHost({ hostNames, tls }: Settings, header = ''): boolean {
  const [, ipv6, name] = /^(?:\[(.+)\]|([\w.-]+))(?::\d+)?$/.exec(header.toLowerCase()) ?? [];
  const host = ipv6 ?? name;
  if (host === undefined) return false;
  return isIP(host) !== 0 || hostNames.includes(host) || tls?.current.certificate.checkHost(host) !== undefined;
}

/** Checks the Authorization header in constant time. A cookie would also be sent to every other port of the host. */
export function hasToken({ token }: Settings, header = ''): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(header), digest(`Bearer ${token}`));
}
