import { DaosError } from '@daos/common';

import type { IvNamespace } from './iv_namespace.js';
import type { IvClass, IvFetchMessage, IvSyncMessage, IvUpdateMessage } from './iv_types.js';

/** The namespaces of one node, one per pool: brings what comes from other nodes to its namespace. */
export class IvNamespaces<C extends IvClass = IvClass> {
  private readonly byId = new Map<string, IvNamespace<C>>();

  /** DER_EXIST when there is one with the id. */
  add(namespace: IvNamespace<C>): void {
    if (this.byId.has(namespace.id)) throw new DaosError('EXIST', `namespace ${namespace.id} already exists`);
    this.byId.set(namespace.id, namespace);
  }

  /** All of them, in the order in which they came. */
  list(): readonly IvNamespace<C>[] {
    return [...this.byId.values()];
  }

  /** DER_NONEXIST. */
  get(id: string): IvNamespace<C> {
    const namespace = this.byId.get(id);
    if (!namespace) throw new DaosError('NONEXIST', `namespace ${id} does not exist`);
    return namespace;
  }

  /** Stops a namespace; a missing one is fine. */
  async remove(id: string): Promise<void> {
    const namespace = this.byId.get(id);
    await namespace?.stop();
    if (this.byId.get(id) === namespace) this.byId.delete(id);
  }

  async onFetch(message: IvFetchMessage): Promise<unknown> {
    return this.get(message.namespace).onFetch(message);
  }

  async onUpdate(message: IvUpdateMessage): Promise<unknown> {
    return this.get(message.namespace).onUpdate(message);
  }

  async onSync(message: IvSyncMessage): Promise<void> {
    await this.get(message.namespace).onSync(message);
  }
}
