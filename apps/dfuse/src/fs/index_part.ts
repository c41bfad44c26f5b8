import { DfsStat, NAME_BYTES_MAX, S_IFDIR } from '@daos/dfs';

import { Opcode } from '../protocol/opcodes.js';
import { absentReply, attributesReply, entryReply, spaceReply, type NodeEntry } from '../protocol/reply.js';
import type { Request } from '../protocol/request.js';
import type { Answer, Handler } from '../protocol/session.js';
import { DirectoryRequests, INO_UNKNOWN } from './directories.js';
import { NO_ATTRIBUTE } from './errno.js';
import type { DirectoryName } from './listing.js';
import { newGeneration, rootOf } from './node_ids.js';
import type { Part, VolumeOptions } from './volume.js';

/** How long the kernel relies on what stands here: DAOS's time for what is no container's. */
const KEPT_MS = 307_000;
const ABSENT_MS = 1000;

/** What a folder shows that no container holds. */
export interface Index {
  /** How long the kernel may cache that a name exists, and that it does not. */
  readonly nameMs?: number;
  readonly absentMs?: number;
  list(): Promise<readonly string[]>;
  /** Undefined: there is nothing of that name. */
  find(name: string): Promise<Part | undefined>;
}

/** The pools of a system, the containers of a pool or the snapshots of a container, as a folder that only leads on. */
export class IndexPart implements Part {
  /** Containers that are entered from here may be. */
  readonly isWritable: boolean;
  private readonly handlers: ReadonlyMap<number, Handler>;
  private readonly stat: DfsStat;
  private readonly generation = newGeneration();
  private lookups = 0;

  constructor(
    readonly number: number,
    private readonly index: Index,
    { readOnly, isMultiUser }: Pick<VolumeOptions, 'readOnly' | 'isMultiUser'>,
    private readonly forgetNode: (node: bigint, lookups: number) => void,
  ) {
    this.isWritable = !readOnly;
    const now = BigInt(Date.now()) * 1_000_000n;
    const mode = S_IFDIR | (isMultiUser ? 0o555 : 0o500);
    this.stat = new DfsStat(mode, 0n, 0, process.geteuid?.() ?? 0, process.getegid?.() ?? 0, now, now);
    // It lists no attributes, which would open each container.
    const directories = new DirectoryRequests({ list: () => this.names() });
    this.handlers = new Map<number, Handler>([
      [Opcode.LOOKUP, (request) => this.lookup(request)],
      [Opcode.GETATTR, () => attributesReply(this.root, KEPT_MS)],
      // it has no room of its own, and `df` is to go on
      [Opcode.STATFS, () => spaceReply({ totalBytes: 0, freeBytes: 0, availableBytes: 0 }, NAME_BYTES_MAX)],
      [Opcode.GETXATTR, () => Promise.reject(NO_ATTRIBUTE)],
      ...directories.handlers(),
    ]);
  }

  get isUsed(): boolean {
    return this.lookups > 0;
  }

  handlerOf(opcode: number): Handler | undefined {
    return this.handlers.get(opcode);
  }

  forget(_node: bigint, lookups: number): void {
    this.lookups -= lookups;
  }

  enter(): Promise<NodeEntry> {
    this.lookups++;
    return Promise.resolve(this.root);
  }

  close(): Promise<boolean> {
    return Promise.resolve(true);
  }

  private get root(): NodeEntry {
    return { node: rootOf(this.number), generation: this.generation, ino: BigInt(this.number) + 1n, stat: this.stat };
  }

  private async lookup(request: Request): Promise<Answer> {
    const part = await this.index.find(request.name().toString());
    if (!part) return absentReply(this.index.absentMs ?? ABSENT_MS);
    const entry = await part.enter();
    request.undo = () => this.forgetNode(entry.node, 1);
    return entryReply(entry, { nameMs: this.index.nameMs ?? KEPT_MS, attributesMs: KEPT_MS });
  }

  private async *names(): AsyncGenerator<DirectoryName[]> {
    yield (await this.index.list()).map((name) => ({ name: Buffer.from(name), ino: INO_UNKNOWN, mode: 0 }));
  }
}
