import type { InodeChange, Xattrs } from '../../entry.js';
import type { Inode } from '../../layout.js';
import type { Dentry, Node, NodeState } from '../cache/node.js';
import { Extents } from './extents.js';

/** A dentry as it was found. */
export interface DentryChange {
  readonly node: Node | undefined;
  readonly isReference: boolean;
  /** It names something else, or nothing; otherwise only the attributes in it change. */
  isReplaced: boolean;
}

export interface FileChange {
  /** The size before the change. */
  readonly size: bigint;
  extents: Extents;
  isTruncated: boolean;
  isAppendOnly: boolean;
}

/** A node's inode and place as they were before they were first changed, and which parts were changed. */
export interface RecordChange {
  /** Undefined when the node is created. */
  readonly state: NodeState | undefined;
  readonly inode: Inode;
  readonly home: Dentry;
  readonly xattrs: Xattrs;
  readonly fields: Set<keyof InodeChange>;
  readonly xattrNames: Set<string>;
  readsXattrs: boolean;
}

/** The two parts of a node are under different leases, so another client can change one while this one has the other. */
export interface NodeChange {
  record?: RecordChange;
  file?: FileChange;
}

/** What changes touch, and how that was before them. With the cache, that is enough to make their commit or to roll them back. */
export interface Footprint {
  readonly dentries: Map<Dentry, DentryChange>;
  readonly nodes: Map<Node, NodeChange>;
  /** Directories that must stay where they are until it has committed. */
  readonly anchored: Set<Node>;
}

/** The footprint of one operation. */
export class Step implements Footprint {
  readonly dentries = new Map<Dentry, DentryChange>();
  readonly nodes = new Map<Node, NodeChange>();
  readonly anchored = new Set<Node>();
  bytes = 0;
  /** The copy of a large write. It returns to the pool when the step is stored; after a failure the transport may still read it. */
  buffer: Buffer | undefined;
  /** Beyond its dentries, nodes and extents. */
  weight = 0;
  /** It changes only files that have no link, so no other client can see whether it was stored. */
  isNameless = false;

  /** `acknowledged`: the call, if it returns without waiting for the commit. `isOptional`: no call has asked for it. */
  constructor(
    readonly acknowledged: string | undefined,
    readonly isOptional = false,
  ) {}

  /** Call it before the dentry, or the attributes in it, change. */
  touchDentry(dentry: Dentry, isReplaced: boolean): void {
    const known = this.dentries.get(dentry);
    if (known) known.isReplaced ||= isReplaced;
    else this.dentries.set(dentry, { node: dentry.node, isReference: dentry.isReference, isReplaced });
  }

  touchNode(node: Node): NodeChange {
    let change = this.nodes.get(node);
    if (!change) this.nodes.set(node, (change = {}));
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
