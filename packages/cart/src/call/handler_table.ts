import { DaosError } from '@daos/common';

import type { Registration } from './server_side.js';
import { RpcFeature, type OneWayHandler, type OneWayRpc, type RpcDef, type RpcHandler } from '../types.js';

/** One version of a module's protocol, with its handlers. Several versions of a module are served side by side. */
export interface ServedProtocol {
  /** For messages. */
  readonly name: string;
  /** DAOS's module id, 0..255: the base of the opcodes. */
  readonly module: number;
  readonly version: number;
  /** Made by `serve` and `serveOneWay`. */
  readonly rpcs: readonly Registration[];
}

/** An RPC with its handler. Throws DER_PROTO for a one-way RPC, which has nobody to reply to. */
export function serve<Req, Rep>(rpc: RpcDef<Req, Rep>, handler: RpcHandler<Req, Rep>): Registration {
  if (rpc.features & RpcFeature.NO_REPLY) throw new DaosError('PROTO', `${rpc.name} is one-way, its handler must not reply`);
  // The table finds a handler by the opcode of its RPC, so a handler only sees what its RPC decoded.
  return { rpc, handler } as unknown as Registration;
}

/** A one-way RPC with its handler. */
export function serveOneWay<Req>(rpc: OneWayRpc<Req>, handler: OneWayHandler<Req>): Registration {
  return { rpc, handler } as unknown as Registration;
}

/** The RPCs that a context serves, by opcode. */
export class HandlerTable {
  /** By opcode as a signed number: to look for an unsigned one from 2^31 on allocates. */
  private readonly table = new Map<number, Registration>();
  private readonly versionsByModule = new Map<number, Set<number>>();

  find(opcode: number): Registration | undefined {
    return this.table.get(opcode | 0);
  }

  /** Versions of a module of which at least one RPC is served; undefined for a module of which none is. */
  versionsOf(module: number): ReadonlySet<number> | undefined {
    return this.versionsByModule.get(module);
  }

  /** Throws DER_EXIST when the opcode is taken. */
  add(registration: Registration): void {
    const { opcode, name } = registration.rpc;
    const other = this.find(opcode);
    if (other) throw new DaosError('EXIST', `${name} has the same opcode as ${other.rpc.name}`);
    this.table.set(opcode | 0, registration);
    const module = moduleOf(opcode);
    const versions = this.versionsByModule.get(module) ?? new Set();
    this.versionsByModule.set(module, versions.add(versionOf(opcode)));
  }

  /**
   * Adds a whole version of a module, or nothing. Throws DER_EXIST when that version is served already, DER_INVAL for
   * numbers out of range, and for an RPC of another module or version or that is given twice.
   */
  addProtocol({ name, module, version, rpcs }: ServedProtocol): void {
    for (const [what, value] of [
      ['module', module],
      ['version', version],
    ] as const) {
      if (!Number.isInteger(value) || value < 0 || value > 0xff) {
        throw new DaosError('INVAL', `protocol ${name}: ${what} ${value} is out of range`);
      }
    }
    if (this.versionsOf(module)?.has(version)) {
      throw new DaosError('EXIST', `protocol ${name}: version ${version} of module ${module} is already registered`);
    }
    for (const { rpc } of rpcs) {
      if (moduleOf(rpc.opcode) === module && versionOf(rpc.opcode) === version) continue;
      throw new DaosError('INVAL', `protocol ${name}: ${rpc.name} does not belong to module ${module} version ${version}`);
    }
    if (new Set(rpcs.map(({ rpc }) => rpc.opcode)).size !== rpcs.length) {
      throw new DaosError('INVAL', `protocol ${name}: two RPCs have the same opcode`);
    }
    for (const registration of rpcs) this.add(registration);
  }
}

export function moduleOf(opcode: number): number {
  return opcode >>> 24;
}

export function versionOf(opcode: number): number {
  return (opcode >>> 16) & 0xff;
}
