import type * as archive from '@daos/archive/internal';
import type { Container, Pool, daosInit } from '@daos/client';
import type { Epoch } from '@daos/common';
import type { dfsMount } from '@daos/dfs';

import type { Client } from '../workload.js';
import { NAMES, contentOf, type Tree } from './ledger.js';

/** What a running command has. */
export interface Invocation {
  readonly pool: Pool;
  readonly signal: AbortSignal;
  readonly notice: (text: string) => void;
}

export interface Interruption {
  /** A killed command's handles are closed, as by the agent, so that it cannot clean up. */
  readonly signal: 'SIGINT' | 'SIGKILL';
  readonly afterMs: number;
}

/** The `daos container` commands that use `@daos/archive`. */
export class Commands {
  constructor(private readonly client: Client) {}

  private get archive(): typeof archive {
    return this.client.thread.require('@daos/archive/internal');
  }

  /** Runs a command with a connection of its own. */
  async invoke<T>(command: (run: Invocation) => Promise<T>, notice: Invocation['notice'], interruption?: Interruption): Promise<T> {
    const { thread } = this.client;
    const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
    const controller = new AbortController();
    let closing: Promise<unknown> | undefined;
    // Handles that a fault keeps open are those of a host that has crashed.
    const close = (): Promise<unknown> => (closing ??= daos.close().catch(() => undefined));
    const interrupt = (): void => (interruption?.signal === 'SIGKILL' ? void close() : controller.abort());
    try {
      const pool = await daos.poolConnect('tank');
      if (interruption) thread.timers.setTimeout(interrupt, interruption.afterMs);
      return await command({ pool, signal: controller.signal, notice });
    } finally {
      await close();
    }
  }

  /** Returns the snapshot of the state before. */
  async rollback({ pool, signal, notice }: Invocation, label: string, snapshot: Epoch): Promise<Epoch> {
    const container = await pool.contOpen(label, { mode: 'rw' });
    return this.archive.rollbackContainer(container, snapshot, { force: true, signal, notice, progress: { objects: 0, bytes: 0 } });
  }

  async backup({ pool, signal, notice }: Invocation, label: string, snapshot: Epoch, since?: Epoch): Promise<Buffer> {
    const parts: Uint8Array[] = [];
    const sink = this.archive.archiveWriter(async (bytes) => void parts.push(bytes));
    const chain = { isKept: true, ...(since !== undefined && { since }) };
    const container = await pool.contOpen(label, { mode: 'ro' });
    await this.archive.exportContainer(container, sink, { snapshot, chain, signal, notice, totals: { objects: 0, bytes: 0 } });
    return Buffer.concat(parts);
  }

  async restore({ pool, signal, notice }: Invocation, label: string, bytes: Buffer): Promise<void> {
    async function* input(): AsyncGenerator<Buffer> {
      yield bytes;
    }
    const options = { label: () => label, props: {}, keepsOwner: true, signal, notice };
    await this.archive.importContainer(pool, options, (sink) => this.archive.readArchive(input(), sink));
  }

  async read(container: Container, snapshot: Epoch): Promise<Tree> {
    const dfs = await this.client.thread.require<{ dfsMount: typeof dfsMount }>('@daos/dfs').dfsMount(container, { snapshot });
    const unlessAbsent = (error: unknown): undefined => {
      if (!String(error).startsWith('DfsError: ENOENT')) throw error;
    };
    const reading = NAMES.map(async (name) => [name, contentOf(await dfs.readFile(`/${name}`).catch(unlessAbsent))] as const);
    return new Map(await Promise.all(reading).finally(() => dfs.umount()));
  }
}

/** An error with its causes. */
export function fullTextOf(error: unknown): string {
  const { cause } = error as Error;
  return cause === undefined ? String(error) : `${String(error)}: ${fullTextOf(cause)}`;
}
