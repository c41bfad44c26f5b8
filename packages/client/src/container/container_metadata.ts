import { ContProp, DaosError, contStatusPack, containerLayoutName, type Epoch, type Uuid } from '@daos/common';
import {
  dcContAggregate,
  dcContCreateSnapshot,
  dcContDelAttrs,
  dcContDeleteAcl,
  dcContDestroySnapshot,
  dcContGetAttrs,
  dcContGetProps,
  dcContListAttrs,
  dcContListNamedSnapshots,
  dcContListSnapshots,
  dcContQuery,
  dcContSetAttrs,
  dcContSetProps,
  dcContUpdateAcl,
  dcContUsage,
  type DcCont,
} from '@daos/container/dc';
import { ContStatusFlag, type ContInfo } from '@daos/container/rpc';

import type {
  ContainerAcl,
  ContainerCounters,
  ContainerInfo,
  ContainerMetadata,
  ContainerUsage,
  PropValue,
  PropValues,
  Snapshot,
} from './container_types.js';
import { attrBytes } from '../keys.js';
import { ownerProps } from '../owner.js';
import { containerProperty, propEntries, propValues, warnOfNoEffect } from '../properties.js';
import type { OpOptions, Value } from '../types.js';

/** What the container service keeps of an open container: properties, attributes, access control, snapshots. */
export abstract class ClientContainerMetadata implements ContainerMetadata {
  constructor(readonly dc: DcCont) {}

  get uuid(): Uuid {
    return this.dc.uuid;
  }

  get label(): string | undefined {
    return this.dc.label;
  }

  /** DER_NO_HDL after the container was closed. */
  protected abstract check(): void;

  async query(options?: OpOptions): Promise<ContainerInfo> {
    this.check();
    const [info, props] = await Promise.all([dcContQuery(this.dc, options), dcContGetProps(this.dc, [ContProp.LAYOUT_TYPE], options)]);
    const layout = props.find(({ number }) => number === ContProp.LAYOUT_TYPE)?.value;
    return {
      ...countersOf(info),
      layoutType: containerLayoutName(typeof layout === 'bigint' ? layout : 0n),
      redundancyFactor: this.dc.redundancyFactor,
    };
  }

  async counters(options?: OpOptions): Promise<ContainerCounters> {
    this.check();
    return countersOf(await dcContQuery(this.dc, options));
  }

  async usage(options?: OpOptions): Promise<ContainerUsage> {
    this.check();
    return dcContUsage(this.dc, false, options);
  }

  async getProps(names?: readonly string[], options?: OpOptions): Promise<PropValue[]> {
    this.check();
    const numbers = names?.map((name) => containerProperty(name).number);
    return propValues(await dcContGetProps(this.dc, numbers, options), names);
  }

  async setProps(props: PropValues, options?: OpOptions): Promise<void> {
    this.check();
    const entries = propEntries(props);
    await dcContSetProps(this.dc, entries, options);
    warnOfNoEffect(this.label ?? this.uuid, entries);
  }

  async getAcl(options?: OpOptions): Promise<ContainerAcl> {
    this.check();
    const props = await dcContGetProps(this.dc, [ContProp.ACL, ContProp.OWNER, ContProp.OWNER_GROUP], options);
    const value = (number: number) => props.find((prop) => prop.number === number)?.value;
    return {
      entries: value(ContProp.ACL) as readonly string[],
      owner: String(value(ContProp.OWNER)),
      group: String(value(ContProp.OWNER_GROUP)),
    };
  }

  async overwriteAcl(entries: readonly string[], options?: OpOptions): Promise<void> {
    this.check();
    await dcContSetProps(this.dc, [{ number: ContProp.ACL, value: [...entries] }], options);
  }

  async updateAcl(entries: readonly string[], options?: OpOptions): Promise<void> {
    this.check();
    await dcContUpdateAcl(this.dc, entries, options);
  }

  async deleteAcl(principal: string, options?: OpOptions): Promise<void> {
    this.check();
    await dcContDeleteAcl(this.dc, principal, options);
  }

  async setOwner(owner: Parameters<ContainerMetadata['setOwner']>[0], options?: OpOptions): Promise<void> {
    this.check();
    await dcContSetProps(this.dc, await ownerProps(owner), options);
  }

  async clearStatus({ force = false, ...options }: OpOptions & { readonly force?: boolean } = {}): Promise<void> {
    this.check();
    const value = contStatusPack({ healthy: true, flags: force ? ContStatusFlag.ACCEPT_LOSS : 0, mapVersion: 0 });
    await dcContSetProps(this.dc, [{ number: ContProp.STATUS, value }], options);
  }

  async setAttrs(attrs: Readonly<Record<string, Value>>, options?: OpOptions): Promise<void> {
    this.check();
    await dcContSetAttrs(this.dc, attrBytes(attrs), options);
  }

  async getAttrs(names: readonly string[], options?: OpOptions): Promise<Uint8Array[]> {
    this.check();
    return allFound(names, await dcContGetAttrs(this.dc, names, options), `container ${this.label ?? this.uuid}`);
  }

  async listAttrs(options?: OpOptions): Promise<string[]> {
    this.check();
    return dcContListAttrs(this.dc, options);
  }

  async delAttrs(names: readonly string[], options?: OpOptions): Promise<void> {
    this.check();
    await dcContDelAttrs(this.dc, names, options);
  }

  async createSnapshot(options?: Parameters<ContainerMetadata['createSnapshot']>[0]): Promise<Epoch> {
    this.check();
    return dcContCreateSnapshot(this.dc, options);
  }

  async snapshots(options?: OpOptions): Promise<Snapshot[]> {
    this.check();
    return dcContListNamedSnapshots(this.dc, options);
  }

  async findSnapshot(name: string, options?: OpOptions): Promise<Epoch> {
    const found = (await this.snapshots(options)).find((snapshot) => snapshot.name === name);
    if (!found) throw new DaosError('NONEXIST', `container ${this.label ?? this.uuid} has no snapshot ${JSON.stringify(name)}`);
    return found.epoch;
  }

  async listSnapshots(options?: OpOptions): Promise<Epoch[]> {
    this.check();
    return dcContListSnapshots(this.dc, options);
  }

  async destroySnapshot(epoch: Epoch | { readonly lo: Epoch; readonly hi: Epoch }, options?: OpOptions): Promise<void> {
    this.check();
    const { lo, hi } = typeof epoch === 'bigint' ? { lo: epoch, hi: epoch } : epoch;
    if (lo !== hi || lo <= 0n) throw new DaosError('INVAL', `${lo}-${hi} does not identify a single snapshot`);
    await dcContDestroySnapshot(this.dc, lo, options);
  }

  async rollback(epoch: Epoch): Promise<void> {
    this.check();
    throw new DaosError('NOSYS', `the library cannot roll a container back; run: daos container rollback POOL CONTAINER --epc ${epoch}`);
  }

  async aggregate(epoch: Epoch = 0n, options?: OpOptions): Promise<void> {
    this.check();
    await dcContAggregate(this.dc, epoch, options);
  }
}

export function countersOf({ modifyTime, ...info }: ContInfo): ContainerCounters {
  return { ...info, closeModifyTime: modifyTime };
}

/** DER_NONEXIST names the first attribute that is missing. */
export function allFound(names: readonly string[], values: readonly (Uint8Array | undefined)[], of: string): Uint8Array[] {
  return names.map((name, i) => {
    const value = values[i];
    if (!value) throw new DaosError('NONEXIST', `${of} has no attribute "${name}"`);
    return value;
  });
}
