import { DaosError } from '@daos/common';
import { ControlClient, cartCtlChange, describeError, loadControlConfig } from '@daos/control';

/** Delivers the encoded request of a modifying RPC to a rank. */
export type Change = (rank: number, opcode: number, request: Uint8Array) => Promise<void>;

/** Through the control plane, with the configuration and the certificate of `dmg`. */
export async function changeAsAdministrator(rank: number, opcode: number, request: Uint8Array): Promise<void> {
  try {
    using client = new ControlClient(await loadControlConfig());
    await cartCtlChange(client, rank, opcode, request);
  } catch (cause) {
    if (cause instanceof DaosError) throw cause;
    const remedy = 'only an administrator can change an engine; run this where dmg works';
    throw new DaosError('NO_PERM', `${remedy}: ${describeError(cause)}`, { cause });
  }
}
