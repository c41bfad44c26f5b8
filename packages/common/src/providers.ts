/** CaRT's own transport over TCP and Unix sockets, which needs no library. */
export const SOCKET_PROVIDER = 'ofi+tcp';

/** The other fabric providers, with libfabric's names for them. */
export const LIBFABRIC_PROVIDERS: ReadonlyMap<string, string> = new Map([
  ['ofi+verbs', 'verbs'],
  ['libfabric+tcp', 'tcp'],
]);

export const PROVIDERS: readonly string[] = [SOCKET_PROVIDER, ...LIBFABRIC_PROVIDERS.keys()];

/** The provider that a setting means; undefined for an unsupported one. `ofi_rxm` is a layer that connected endpoints do not need. */
export function providerNamed(setting: string): string | undefined {
  const name = setting.replace(/;ofi_rxm$/, '');
  return name === 'ofi+sockets' ? SOCKET_PROVIDER : PROVIDERS.find((known) => known === name);
}
