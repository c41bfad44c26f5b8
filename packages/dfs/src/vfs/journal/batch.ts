import type { Timer } from '@daos/gurt';

import type { InodeChange } from '../../entry.js';
import type { Inode } from '../../layout.js';
import type { Dentry, Holder, Node, NodeState } from '../cache/node.js';
import type { Xattrs } from '../store/store.js';
import { Extents } from './extents.js';

/** A dentry as the batch has found it. */
export interface DentryChange {
  readonly node: Node | undefined;
  readonly isReference: boolean;
  /** It names something else, or nothing; otherwise only the attributes in it change. */
  isReplaced: boolean;
}

export interface FileChange {
  /** The size before the batch. */
  readonly size: bigint;
  extents: Extents;
  isTruncated: boolean;
  isAppendOnly: boolean;
}

/** A node's inode and place as they were before the batch first changed them, and which parts it has changed. */
export interface RecordChange {
  /** Undefined when the batch creates the node. */
  readonly state: NodeState | undefined;
  readonly inode: Inode;
  readonly home: Dentry;
  readonly xattrs: Xattrs;
  readonly fields: Set<keyof InodeChange>;
  readonly xattrNames: Set<string>;
  readsXattrs: boolean;
}

/** The two parts of a node are under different leases, so another client can change one while the batch has the other. */
export interface NodeChange {
  record: RecordChange | undefined;
  file: FileChange | undefined;
  /** A call has returned without waiting for the commit. */
  isAcknowledged: boolean;
}

/**
 * Changes that become one commit. They are applied to the cache at once. The batch records only what they touch and how that was before,
 * so that any number of changes of one entry cost one write, and a failure can be rolled back.
 *
 * 1. `open`: operations join it.
 * 2. `sealed`: its commit has been made from the cache, and is sent once the batches before it have ended.
 * 3. `ended`: it is durable, or `error` says why it was rolled back.
 */
export class Batch {
  state: 'open' | 'sealed' | 'ended' = 'open';
  readonly dentries = new Map<Dentry, DentryChange>();
  readonly nodes = new Map<Node, NodeChange>();
  /** The holders whose entries it changes, and whether it adds or removes any there. */
  readonly holders = new Map<Holder, boolean>();
  /** Directories that must stay where they are until it has committed. */
  readonly anchored = new Set<Node>();
  /** Batches whose changes it builds on: it fails with them. */
  readonly needs = new Set<Batch>();
  /** A lease that it relies on was lost, so the store has to check its conditions. */
  isLost = false;
  bytes = 0;
  /** Roughly its operations in the transaction. */
  weight = 0;
  timer: Timer | undefined;
  error: Error | undefined;
  /** Never rejects. */
  readonly done: Promise<void>;
  end: () => void = () => undefined;

  /** `isChecked`: one operation that has no exclusive leases. Nobody may see its changes before it has ended. */
  constructor(readonly isChecked: boolean) {
    this.done = new Promise((resolve) => (this.end = resolve));
  }

  /** Call it before the dentry, or the attributes in it, change. */
  touchDentry(dentry: Dentry, isReplaced: boolean): void {
    const { holder, node, isReference } = dentry;
    const known = this.dentries.get(dentry);
    if (known) known.isReplaced ||= isReplaced;
    else {
      this.dentries.set(dentry, { node, isReference, isReplaced });
      this.weight++;
    }
    dentry.batch = this;
    if (!this.holders.has(holder)) holder.batches = [...holder.batches, this];
    this.holders.set(holder, isReplaced || this.holders.get(holder) === true);
  }

  touchNode(node: Node): NodeChange {
    let change = this.nodes.get(node);
    if (change) return change;
    this.nodes.set(node, (change = { record: undefined, file: undefined, isAcknowledged: false }));
    node.batches = [...node.batches, this];
    this.weight++;
    return change;
  }

  /** Call it before the node's inode, place or state changes. */
  touchRecord(node: Node, isNew = false): RecordChange {
    const { inode, home, xattrs } = node;
    const state = isNew ? undefined : node.state;
    return (this.touchNode(node).record ??= { state, inode, home, xattrs, fields: new Set(), xattrNames: new Set(), readsXattrs: false });
  }

  touchFile(node: Node): FileChange {
    return (this.touchNode(node).file ??= { size: node.content.size, extents: new Extents(), isTruncated: false, isAppendOnly: true });
  }

  /** Changes fields of a node's inode. Without a link they live in the cache only. */
  patch(node: Node, fields: InodeChange): RecordChange {
    const change = this.touchRecord(node);
    if (node.state === 'linked') this.touchDentry(node.home, false);
    for (const field of Object.keys(fields)) change.fields.add(field as keyof InodeChange);
    node.inode = { ...node.inode, ...fields };
    return change;
  }
}
