import { networkInterfaces } from 'node:os';

import { DaosError, isDaosError } from '@daos/common';
import { LIBFABRIC_PROVIDERS, PROVIDERS, SOCKET_PROVIDER, providerNamed } from '@daos/common/internal';

import type { TlsIdentity } from '../connection/tls_identity.js';
import { FabricProvider } from './libfabric/fabric_provider.js';
import type { Provider } from './provider.js';
import { SocketProvider } from './sockets/socket_provider.js';

/** DER_NOTSUPPORTED for a provider that is unknown, lacks its library, or cannot use the certificates. */
export function openProvider(setting: string | undefined, identity: TlsIdentity | undefined): Provider {
  return openFabric(setting ?? SOCKET_PROVIDER, identity !== undefined) ?? new SocketProvider(identity);
}

/** Throws as `openProvider`, and also when the provider has no device with the local address `host`. */
export function checkProvider(setting: string, { isSecure = false, host }: { readonly isSecure?: boolean; readonly host?: string }): void {
  const provider = openFabric(setting, isSecure);
  if (host !== undefined) provider?.checkDevice(host);
}

/** Whether a provider can be used on a network interface of this host. */
export function isProviderUsable(name: string, networkInterface: string): boolean {
  const host = networkInterfaces()[networkInterface]?.find(({ family }) => family === 'IPv4')?.address;
  if (host === undefined) return name === SOCKET_PROVIDER;
  try {
    checkProvider(name, { host });
    return true;
  } catch (error) {
    if (isDaosError(error, 'NOTSUPPORTED')) return false;
    throw error;
  }
}

/** Undefined for sockets. */
function openFabric(setting: string, isSecure: boolean): FabricProvider | undefined {
  const name = providerNamed(setting);
  if (name === undefined) throw new DaosError('NOTSUPPORTED', `provider ${setting} is not supported: use one of ${PROVIDERS.join(', ')}`);
  const nativeName = LIBFABRIC_PROVIDERS.get(name);
  if (nativeName === undefined) return undefined;
  if (isSecure) throw new DaosError('NOTSUPPORTED', `provider ${name} cannot encrypt: use ${SOCKET_PROVIDER}, or turn off secure_fabric`);
  return new FabricProvider(name, nativeName);
}
