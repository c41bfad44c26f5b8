import { hostname } from 'node:os';

import { DaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';

import type { CartContext } from '../context.js';
import type { RpcDef } from '../types.js';
import {
  CTL_ADD_LOG_MSG,
  CTL_DUMP_COUNTERS,
  CTL_FI_TOGGLE,
  CTL_GET_HOSTNAME,
  CTL_GET_PID,
  CTL_GET_URI_CACHE,
  CTL_LS,
  CTL_SET_FI_ATTR,
  CTL_SET_LOG,
} from './rpc.js';

const log = getLogger('ctl');
const MESSAGE_CHARS_MAX = 1024;
const PERCENT_MAX = 100;
const INT32_MAX = 0x7fff_ffff;

/** A fault that is to fire in the process. */
export interface CtlFault {
  /** Names the place in the code. */
  readonly id: number;
  /** It fires so many times; 0: without limit. */
  readonly maxFaults: number;
  /** How often a hit fires, 0 to 100. */
  readonly probabilityPercent: number;
  /** Error number for the place that fails; 0: the place's own. */
  readonly errorCode: number;
  readonly argument?: string | undefined;
}

/** The faults of the process around a context, in all its threads. Both throw DER_NOSYS when it has no configuration of faults. */
export interface CtlFaults {
  set(fault: CtlFault): Promise<void> | void;
  enable(isEnabled: boolean): Promise<void> | void;
}

/** What the process around a context lets be seen and changed. */
export interface CtlHost {
  /** Tags of all contexts of the process and where they listen. */
  contexts(): readonly { readonly tag: number; readonly uri: string }[];
  /** Sets the log mask of all threads. */
  setLogMask(mask: string): Promise<void> | void;
  /** Undefined in a process that injects no faults: DER_NOSYS. */
  readonly faults?: CtlFaults;
}

/** Executes the encoded request of a modifying RPC. DER_UNREG for another opcode. */
export type CtlChange = (opcode: number, request: Uint8Array) => Promise<void>;

/**
 * Lets a context answer `cart_ctl`. Clients may only look: an administrator's changes come through the control plane, which has
 * authenticated them, and are handed to the returned function.
 */
export function serveCtl(context: CartContext, host: CtlHost): CtlChange {
  const changes = new Map<number, (request: Uint8Array) => Promise<void> | void>();
  const change = <Req>(rpc: RpcDef<Req, object>, run: (input: Req) => Promise<void> | void): void => {
    changes.set(rpc.opcode, (request) => run(rpc.request.decode(request)));
    context.handle(rpc, async ({ input }) => {
      await run(input);
      return { output: {} };
    });
  };
  context.handle(CTL_GET_HOSTNAME, () => ({ output: { hostname: hostname() } }));
  context.handle(CTL_GET_PID, () => ({ output: { pid: process.pid } }));
  context.handle(CTL_LS, () => ({ output: { contexts: host.contexts() } }));
  context.handle(CTL_GET_URI_CACHE, () => ({
    output: { entries: context.groupMembers().map(({ rank, uri }) => ({ rank, tag: 0, uri })) },
  }));
  change(CTL_SET_LOG, async (input) => {
    if (input.mask === '') throw new DaosError('INVAL', 'the log mask is empty; expected e.g. ERR or INFO,rpc=DEBUG');
    await host.setLogMask(input.mask);
  });
  change(CTL_ADD_LOG_MSG, (input) => {
    if (input.message.length > MESSAGE_CHARS_MAX) {
      throw new DaosError('INVAL', `the message has ${input.message.length} characters, at most ${MESSAGE_CHARS_MAX} are logged`);
    }
    log.crit(input.message);
  });
  change(CTL_SET_FI_ATTR, async (input) => {
    checkFault(input);
    await faultsOf(host).set(input);
  });
  change(CTL_FI_TOGGLE, async (input) => {
    await faultsOf(host).enable(input.isEnabled);
  });
  context.handle(CTL_DUMP_COUNTERS, () => {
    const counters = countersOf(context);
    log.note(counters.map(({ name, value }) => `${name}: ${value}`).join(', '));
    return { output: { counters } };
  });
  return async (opcode, request) => {
    const run = changes.get(opcode);
    if (!run) throw new DaosError('UNREG', `opcode 0x${opcode.toString(16)} is not a modifying command of cart_ctl`);
    await run(request);
  };
}

function faultsOf({ faults }: CtlHost): CtlFaults {
  if (!faults) throw new DaosError('NOSYS', 'fault injection is not enabled in this process');
  return faults;
}

function checkFault({ id, probabilityPercent, errorCode, argument = '' }: CtlFault): void {
  if (probabilityPercent > PERCENT_MAX)
    throw new DaosError('INVAL', `fault ${id}: invalid probability ${probabilityPercent}, expected 0 to ${PERCENT_MAX} percent`);
  if (Math.abs(errorCode) > INT32_MAX) throw new DaosError('INVAL', `fault ${id}: ${errorCode} is not a valid error number`);
  if (argument.length > MESSAGE_CHARS_MAX)
    throw new DaosError('INVAL', `fault ${id}: its argument has more than ${MESSAGE_CHARS_MAX} characters`);
}

function countersOf(context: CartContext): { name: string; value: number }[] {
  return [
    { name: 'group_version', value: context.groupVersion },
    { name: 'group_members', value: context.groupMembers().length },
    { name: 'requests_served_now', value: context.serving },
    { name: 'bulk_bytes_held', value: context.bulkBytes },
  ];
}
