import { daosInit, type Daos } from '@daos/client';
import { getLogger } from '@daos/gurt';

import { requestPages, takesAnyTransfer } from '../protocol/request_pages.js';
import { AccessLog } from '../protocol/access_log.js';
import { NO_FEATURES, Session } from '../protocol/session.js';
import { errnoOf } from './errno.js';
import type { Notifier } from './own_xattrs.js';
import { Parts, type PartsOptions } from './parts.js';

const log = getLogger('dfuse');

/** An unmount that takes longer says what it is waiting for. */
const SLOW_UNMOUNT_MS = 2000;

export interface MountOptions extends Omit<PartsOptions, 'takesAnyTransfer'> {
  readonly directory: string;
  readonly system?: string | undefined;
  /** The file that gets one line per request. */
  readonly accessLog?: string | undefined;
}

/** Containers in the place of a folder, until it is unmounted. */
export class Mount {
  /** Resolves when somebody has unmounted it; rejects when the kernel's device fails. */
  readonly ended: Promise<void>;
  private readonly session: Session;
  private isClosed = false;

  private constructor(
    private readonly daos: Daos,
    private readonly parts: Parts,
    readonly isWritable: boolean,
    pages: number,
    private readonly accessLog: AccessLog | undefined,
    options: MountOptions,
  ) {
    let settle: { readonly resolve: () => void; readonly reject: (error: Error) => void } | undefined;
    this.ended = new Promise((resolve, reject) => (settle = { resolve, reject }));
    this.session = new Session({
      directory: options.directory,
      source: shownSource(options),
      readOnly: !isWritable,
      allowOther: options.isMultiUser,
      flags: { ...options.flags, holdsUnmount: isWritable && options.durability === 'async' },
      requestPages: pages,
      writesBack: options.writesBack,
      locks: options.sharesLocks && isWritable,
      comparesTimes: !options.caches,
      accessLog,
      errnoOf,
      handlers: parts.handlers(),
      ended: (error) => (error ? settle?.reject(error) : settle?.resolve()),
    });
  }

  /** Connects and mounts. A container that may only be read is mounted so. Throws what the client and the kernel say. */
  static async open(options: MountOptions): Promise<Mount> {
    const accessLog = options.accessLog === undefined ? undefined : new AccessLog(options.accessLog);
    const daos = await daosInit(options.system === undefined ? {} : { system: options.system });
    // the kernel is told something only once it has asked
    const opened: { mount?: Mount } = {};
    try {
      const session = (): Session | undefined => opened.mount?.session;
      const notifier: Notifier = {
        forgetName: async (parent, name) => session()?.forgetName(parent, name),
        expireName: async (parent, name) => session()?.expireName(parent, name),
        prune: async (nodes) => session()?.prune(nodes),
        forgetAttributes: async (node) => (await session()?.forgetAttributes(node)) ?? true,
        forgetContent: async (...range) => session()?.forgetContent(...range),
        extendSize: async (node, size) => session()?.extendSize(node, size),
        receiveReleases: async (node) => session()?.receiveReleases(node),
        features: () => session()?.features ?? NO_FEATURES,
        counts: () => session()?.counts() ?? {},
      };
      const pages = requestPages();
      const parts = new Parts(daos, { ...options, takesAnyTransfer: takesAnyTransfer(pages) }, notifier);
      const { isWritable } = await parts.open();
      return (opened.mount = new Mount(daos, parts, isWritable, pages, accessLog, options));
    } catch (error) {
      await daos.close().catch(() => undefined);
      throw error;
    }
  }

  /**
   * Takes the folder back from the kernel, lets what is under way end, and leaves the system. It waits for buffered changes however long the
   * servers are away, and throws if any were lost.
   */
  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    const slow = setTimeout(() => this.warnOfUnstored(), SLOW_UNMOUNT_MS).unref();
    await this.session.unmount();
    await this.parts.close();
    clearTimeout(slow);
    await this.accessLog?.close();
    await this.daos.close().catch((error: unknown) => log.warn(`unmounting: ${String(error)}`));
    const { count } = this.parts.losses;
    if (count > 0) throw new Error(`${count} buffered ${count === 1 ? 'change was' : 'changes were'} discarded; the log names the files`);
  }

  /** Logs the changes that are not stored as discarded. The process is about to exit without them. */
  abandon(): void {
    for (const { container, path, call } of this.parts.unstored()) {
      this.parts.losses.add(container, { path, call, error: `${call} '${path}': dfuse was stopped before the servers acknowledged it` });
    }
  }

  private warnOfUnstored(): void {
    const { length } = this.parts.unstored();
    const changes = `${length} buffered ${length === 1 ? 'change' : 'changes'}`;
    if (length > 0) log.warn(`waiting for the servers to store ${changes}; a second SIGTERM or Ctrl-C discards what is not stored`);
  }
}

/** As `mount` and `df` show it. */
export function shownSource({ pool, container }: Pick<PartsOptions, 'pool' | 'container'>): string {
  return `daos://${[pool, container].filter((part) => part !== undefined).join('/')}`;
}
