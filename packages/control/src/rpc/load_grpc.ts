import type * as GrpcModule from '@grpc/grpc-js';

export type Grpc = Omit<typeof GrpcModule, 'default'>;

/** Imports grpc-js at its first use, so that a command that calls no server does not pay for it. */
export async function loadGrpc(): Promise<Grpc> {
  const loaded: Grpc & { default?: Grpc } = await import('@grpc/grpc-js');
  // Node lists a CommonJS package's names on the module; a bundler puts them under `default`.
  return loaded.default ?? loaded;
}
