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
    const remedy = 'a change needs the configuration and the certificate of dmg';
    throw new DaosError(cause instanceof DaosError ? cause.der : 'MISC', `${describeError(cause)} (${remedy})`, { cause });
  }
}
