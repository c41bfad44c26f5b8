// What Linux does in front of the lock requests of a FUSE file system: it names owners by addresses that it reuses at once, and sends RELEASE late.
import { assert } from '@daos/gurt';

import { errnoOf } from '../src/fs/errno.js';
import { LocalLocks } from '../src/fs/locks/local_locks.js';
import { LockRequests } from '../src/fs/locks/requests.js';
import { Opcode } from '../src/protocol/opcodes.js';
import { ReplyWriter } from '../src/protocol/reply.js';
import { Request } from '../src/protocol/request.js';
import type { Answer } from '../src/protocol/session.js';

const NODE = 2n;
const TYPES = ['read', 'write', 'unlock'] as const;

export type LockKind = 'flock' | 'ofd' | 'posix';
export type LockType = (typeof TYPES)[number];

export interface Call {
  readonly kind: LockKind;
  readonly type: LockType;
  readonly start: number;
  readonly end: number;
}

export interface Process {
  readonly address: bigint;
}

export interface OpenFile {
  readonly address: bigint;
  readonly handle: bigint;
  descriptors: number;
}

export interface Descriptor {
  readonly process: Process;
  readonly file: OpenFile;
}

/** A slab cache: the address that was freed last is allocated next. */
class Addresses {
  readonly freed: bigint[] = [];

  constructor(private last: bigint) {}

  allocate(): bigint {
    return this.freed.pop() ?? ++this.last;
  }
}

/** One file of one mount. */
export class LockKernel {
  /** Closed files whose RELEASE has not been received. */
  readonly unreleased: OpenFile[] = [];
  /** The background queue is full, so dfuse cannot fetch a RELEASE. */
  isCongested = false;
  private readonly requests: LockRequests;
  private readonly processes = new Addresses(1000n);
  private readonly files = new Addresses(2000n);
  private lastHandle = 0n;

  /** `publish`: the time that storing the file's buffered writes takes. */
  constructor(publish: () => Promise<unknown> | undefined = () => undefined) {
    const identify = () => ({ oid: { hi: 1n, lo: 1n }, parentOid: undefined, isDirectory: false });
    const vfs = { identify, publish, catchUp: () => Promise.resolve() };
    this.requests = new LockRequests({ id: Number, locks: new LocalLocks(), sharedLocks: new Set(), vfs }, async () => {
      await Promise.resolve();
      if (!this.isCongested) void this.sendReleases();
    });
  }

  spawn(): Process {
    return { address: this.processes.allocate() };
  }

  /** It has closed its descriptors. */
  exit(process: Process): void {
    this.processes.freed.push(process.address);
  }

  open(process: Process): Descriptor {
    return { process, file: { address: this.files.allocate(), handle: ++this.lastHandle, descriptors: 1 } };
  }

  /** `dup`, or inheritance by another process. */
  duplicate({ file }: Descriptor, process: Process): Descriptor {
    file.descriptors++;
    return { process, file };
  }

  async close({ process, file }: Descriptor): Promise<void> {
    await this.requests.closed(NODE, file.handle, process.address);
    if (--file.descriptors > 0) return;
    this.files.freed.push(file.address);
    this.unreleased.push(file);
  }

  /** Sends the oldest ones. Resolves when they are answered, which no program waits for. */
  async sendReleases(count = this.unreleased.length): Promise<void> {
    await Promise.all(this.unreleased.splice(0, count).map(async ({ handle }) => this.requests.released(NODE, handle)));
  }

  /** Returns the errno, or 0. */
  async set(descriptor: Descriptor, call: Call, waits = false): Promise<number> {
    try {
      await this.send(waits ? Opcode.SETLKW : Opcode.SETLK, descriptor, call);
      return 0;
    } catch (error) {
      const errno = errnoOf(error);
      if (errno === undefined) throw error;
      return errno;
    }
  }

  /** The conflicting lock, if there is one. */
  async get(descriptor: Descriptor, call: Call): Promise<Omit<Call, 'kind'> | undefined> {
    const reply = (await this.send(Opcode.GETLK, descriptor, call)) as Buffer;
    const type = TYPES[reply.readUInt32LE(16)] as LockType;
    return type === 'unlock' ? undefined : { type, start: Number(reply.readBigUInt64LE(0)), end: Number(reply.readBigUInt64LE(8)) };
  }

  private async send(opcode: number, { process, file }: Descriptor, { kind, type, start, end }: Call): Promise<Answer> {
    const writer = new ReplyWriter(88).u32(88).u32(opcode).u64(1n).u64(NODE).u64(0n).u64(0n);
    writer.u64(file.handle).u64(kind === 'posix' ? process.address : file.address);
    writer
      .count(start)
      .count(end)
      .u32(TYPES.indexOf(type))
      .u32(1)
      .u32(Number(kind === 'flock'));
    const handler = new Map(this.requests.handlers()).get(opcode);
    assert(handler !== undefined, 'each lock request has a handler');
    return handler(new Request(writer.bytes));
  }
}
