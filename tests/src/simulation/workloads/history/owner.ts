import type { Container, Pool } from '@daos/client';
import type { Epoch } from '@daos/common';
import { assert } from '@daos/gurt';
import { InvariantError } from '@daos/simulation';

import type { Cluster } from '../../cluster.js';
import { pick, type Client } from '../workload.js';
import { Commands, fullTextOf, type Interruption, type Invocation } from './commands.js';
import { textOf, type Ledger, type Tree } from './ledger.js';

const SNAPSHOTS_KEPT = 3;
const RETRY_MS = 2000;
/** Less than one file. */
const TIGHT_QUOTA = '8KiB';
/** What the owner does to a command, and the errors that follow. */
const OBSTACLES = {
  none: undefined,
  SIGINT: /AbortError|DER_CANCELED/,
  SIGKILL: /DER_(NO_HDL|UNINIT|CANCELED|SHUTDOWN)|EBADF/,
  quota: /DER_QUOTA_LIMIT|EDQUOT/,
  truncation: /the archive is truncated/,
};
const NO_SPACE = /DER_(NOSPACE|QUOTA_LIMIT)/;
const OUTCOME_UNKNOWN = 'the last step has failed';
/** Without a remedy: the service is still serving the command's first request. */
const STILL_BEGINNING = 'is read-only during a rollback or restore';
/** After exclusions, the erasure-coded class takes no new files, whether from a mount or from an archive. */
export const TOO_FEW_TARGETS = 'object class EC_2P1G1 needs 3 ';

type Obstacle = keyof typeof OBSTACLES;

interface Snapshot {
  readonly epoch: Epoch;
  readonly files: Tree;
}

/** Takes snapshots of the original, rolls it back, and sends its changes to the standby. No step leaves a container read-only. */
export class Owner {
  /** When a command last ran that may disturb the users; infinite while it runs. */
  activeMs = 0;
  private readonly commands: Commands;
  private readonly handles = new Map<Ledger, Container>();
  private readonly snapshots: Snapshot[] = [];
  /** The snapshot that the standby has, and the increment that follows it until that is known to be applied. */
  private base: Snapshot | undefined;
  private pending: { readonly snapshot: Snapshot; readonly bytes: Buffer; readonly sinceMs: number } | undefined;
  /** How long an undisturbed command takes. */
  private commandMs = 100;

  constructor(
    private readonly cluster: Cluster,
    private readonly client: Client,
    private readonly original: Ledger,
    private readonly standby: Ledger,
  ) {
    this.commands = new Commands(client);
  }

  private get nowMs(): number {
    return this.cluster.simulation.nowMs;
  }

  /** Makes the standby from a full backup. The handles of `pool` reconnect. */
  async start(pool: Pool): Promise<void> {
    const { commands, original, standby } = this;
    this.handles.set(original, await pool.contOpen(original.label, { mode: 'rw' }));
    const { epoch } = (this.base = await this.snapshot());
    await this.invoke(async (run) => commands.restore(run, standby.label, await commands.backup(run, original.label, epoch)));
    this.handles.set(standby, await pool.contOpen(standby.label, { mode: 'rw' }));
  }

  async step(): Promise<void> {
    const { random } = this.client;
    const obstacles = ['none', 'none', 'none', 'SIGINT', 'SIGKILL', 'quota'] as const;
    if (random.below(2) === 0) await this.rollBack(pick(random, obstacles));
    else await this.replicate(pick(random, [...obstacles, 'truncation']));
  }

  /** In a healthy system. */
  async finish(): Promise<void> {
    if (this.pending) await this.replicate('none');
    await this.replicate('none');
    if (this.pending) throw new InvariantError('a healthy pool has refused an increment');
    for (const { epoch, files } of this.snapshots) {
      const now = textOf(await this.commands.read(this.handleOf(this.original), epoch));
      if (now !== textOf(files)) throw new InvariantError(`a snapshot has changed from ${textOf(files)} to ${now}`);
    }
  }

  private async snapshot(): Promise<Snapshot> {
    const [container, startMs] = [this.handleOf(this.original), this.nowMs];
    const epoch = await container.createSnapshot();
    const endMs = this.nowMs;
    const snapshot = { epoch, files: await this.commands.read(container, epoch) };
    this.original.observe({ what: 'a snapshot', files: snapshot.files, startMs, endMs });
    this.snapshots.push(snapshot);
    const [oldest] = this.snapshots;
    if (oldest && oldest !== this.base && this.snapshots.length > SNAPSHOTS_KEPT) {
      this.snapshots.shift();
      await container.destroySnapshot(oldest.epoch);
    }
    return snapshot;
  }

  private async rollBack(obstacle: Obstacle): Promise<void> {
    const { commands, original } = this;
    const { epoch, files } = pick(this.client.random, this.snapshots);
    const startMs = this.nowMs;
    const done = await this.rewrite(original, 'rollback', obstacle, async (run) => {
      const before = await commands.rollback(run, original.label, epoch).catch((error: unknown) => {
        if (String(error).includes(OUTCOME_UNKNOWN)) original.change('a rollback that may have failed', files, startMs);
        throw error;
      });
      this.enter(original, 'a rollback', files, startMs);
      return { before, endMs: this.nowMs };
    });
    if (!done) return;
    const replaced = await commands.read(this.handleOf(original), done.before);
    original.observe({ what: 'the state before a rollback', files: replaced, startMs, endMs: done.endMs, endsGeneration: true });
    await this.handleOf(original).destroySnapshot(done.before);
  }

  private async replicate(obstacle: Obstacle): Promise<void> {
    const { commands, original, standby, base } = this;
    if (!this.pending) {
      const snapshot = await this.snapshot();
      const bytes = await this.invoke((run) => commands.backup(run, original.label, snapshot.epoch, base?.epoch));
      this.pending = { snapshot, bytes, sinceMs: this.nowMs };
    }
    const { snapshot, bytes, sinceMs } = this.pending;
    const missing = obstacle === 'truncation' ? 1 + this.client.random.below(bytes.length >> 1) : 0;
    await this.rewrite(standby, 'restore', obstacle, async (run) => {
      let startMs = this.nowMs;
      await commands.restore(run, standby.label, bytes.subarray(0, bytes.length - missing)).catch((error: unknown) => {
        if (!String(error).includes('already has this backup')) throw error;
        startMs = sinceMs;
      });
      this.enter(standby, 'an increment', snapshot.files, startMs);
      [this.base, this.pending] = [snapshot, undefined];
    });
  }

  /** Undefined if the obstacle has failed the command. */
  private async rewrite<T>(
    ledger: Ledger,
    name: string,
    obstacle: Obstacle,
    command: (run: Invocation) => Promise<T>,
  ): Promise<T | undefined> {
    const isSignal = obstacle === 'SIGINT' || obstacle === 'SIGKILL';
    const interruption = isSignal ? { signal: obstacle, afterMs: this.commandMs * this.client.random.next() } : undefined;
    const limit = (quota: string): Promise<void> => this.insist(() => this.handleOf(ledger).setProps({ total_quota: quota }));
    const startMs = this.nowMs;
    this.activeMs = Infinity;
    this.cluster.log(`${ledger.label}: ${name} begins, obstacle: ${obstacle}`);
    if (obstacle === 'quota') await limit(TIGHT_QUOTA);
    try {
      const result = await this.invoke(command, interruption);
      if (obstacle === 'none') this.commandMs = this.nowMs - startMs;
      return result;
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      this.cluster.log(`${ledger.label}: ${name} has failed: ${fullTextOf(error)}`);
      await this.insist(() => this.makeWritable(ledger));
      if (ledger === this.standby && fullTextOf(error).includes(TOO_FEW_TARGETS)) return undefined;
      if (!OBSTACLES[obstacle]?.test(fullTextOf(error))) throw error;
      return undefined;
    } finally {
      if (obstacle === 'quota') await limit('0');
      this.activeMs = this.nowMs;
    }
  }

  /** Runs the command that the refusal of a snapshot advises. */
  private async makeWritable(ledger: Ledger): Promise<void> {
    const container = this.handleOf(ledger);
    try {
      await container.destroySnapshot(await container.createSnapshot());
    } catch (refusal) {
      const advised = /daos container rollback .*--epc (0x\w+)/.exec(String(refusal))?.[1];
      if (advised === undefined) throw refusal;
      this.cluster.log(`${ledger.label}: undoing an interrupted command`);
      await this.invoke((run) => this.commands.rollback(run, ledger.label, BigInt(advised))).catch((error: unknown) => {
        this.checkUndoFailure(fullTextOf(error));
        throw error;
      });
    }
  }

  private invoke<T>(command: (run: Invocation) => Promise<T>, interruption?: Interruption): Promise<T> {
    const notice = (text: string): void => {
      this.cluster.log(`daos: ${text}`);
      if (text.includes('read-only')) this.checkUndoFailure(text);
    };
    return this.commands.invoke(command, notice, interruption);
  }

  /** On full disks, not even the pool service can commit. */
  private checkUndoFailure(text: string): void {
    if (NO_SPACE.test(text) && !this.cluster.settings.fullDisks) throw new InvariantError(`giving up has needed space: ${text}`);
  }

  /** Repeats a call for as long as faults fail it. */
  private async insist(call: () => Promise<unknown>): Promise<void> {
    for (; ; await this.client.thread.sleep(RETRY_MS)) {
      const startMs = this.nowMs;
      try {
        return void (await call());
      } catch (error) {
        const text = fullTextOf(error);
        if (error instanceof InvariantError || !(this.cluster.excuses.explain(text, startMs) || text.endsWith(STILL_BEGINNING)))
          throw error;
      }
    }
  }

  private enter(ledger: Ledger, what: string, files: Tree, startMs: number): void {
    const change = ledger.change(what, files, startMs);
    change.acceptedMs = change.storedMs = this.nowMs;
  }

  private handleOf(ledger: Ledger): Container {
    const container = this.handles.get(ledger);
    assert(container, 'the owner has started');
    return container;
  }
}
