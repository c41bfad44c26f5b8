import { checkProvider } from '../../src/provider/choice.js';

/** `DAOS_TEST_VERBS_HOST`: the local address of an RDMA device, to test verbs instead of libfabric's TCP provider. */
const verbsHost = process.env['DAOS_TEST_VERBS_HOST'];

export const FABRIC = verbsHost ? { provider: 'ofi+verbs', host: verbsHost } : { provider: 'libfabric+tcp', host: '127.0.0.1' };

function hasLibfabric(): boolean {
  try {
    checkProvider(FABRIC.provider, {});
    return true;
  } catch {
    return false;
  }
}

export const describeFabric = hasLibfabric() ? describe : describe.skip;

/** Declares a part of the conformance suite, which every provider has to pass. */
export function describeProviders(title: string, declare: (where: typeof FABRIC) => void): void {
  describe(`${title}, over sockets,`, () => declare({ provider: 'ofi+tcp', host: '127.0.0.1' }));
  describeFabric(`${title}, over ${FABRIC.provider},`, () => declare(FABRIC));
}
