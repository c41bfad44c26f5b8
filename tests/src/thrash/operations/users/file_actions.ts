import { ABSENT, textOf, type Tree } from '../../../simulation/workloads/history/ledger.js';
import type { Access, Write } from '../../access/access.js';
import type { Outcome } from '../../model/contents.js';
import { HALVES, bytesOf, treeWith, type Half, type ModelFile } from '../../model/files.js';
import type { World } from '../../world.js';

/** Calls on one file through one interface, each recorded in the model. */
export class FileActions {
  lastError = '';

  constructor(
    private readonly world: World,
    private readonly access: Access,
    private readonly file: ModelFile,
    private readonly syncs = true,
  ) {}

  async read(): Promise<void> {
    const startMs = this.world.nowMs();
    await this.attempt('read', async () => this.saw(await this.world.readTree(this.access, undefined, [this.file]), startMs));
  }

  /** Returns whether it has succeeded, as `remove` and `change` do. */
  async write(mode: Write['mode'], half?: Half, stamp = this.world.nextStamp()): Promise<boolean> {
    const { world, access, file, syncs } = this;
    const [startMs, offset] = [world.nowMs(), ((half ?? 0) * file.bytes) / 2];
    const data = bytesOf(file, stamp).subarray(offset, half === 0 ? file.bytes / 2 : undefined);
    const hasSucceeded = await this.change(mode, treeWith(file, stamp, half === undefined ? HALVES : [half]), async () => {
      if (await access.write({ path: file.path, data, offset, mode, syncs })) return true;
      this.saw(treeWith(file, ABSENT), startMs);
      return false;
    });
    if (mode !== 'replace') this.wroteInPlace(stamp, startMs);
    return hasSucceeded;
  }

  remove(): Promise<boolean> {
    return this.change('remove', treeWith(this.file, ABSENT), async () => {
      await this.access.remove(this.file.path, this.syncs);
      return true;
    });
  }

  attempt(what: string, work: () => Promise<unknown>): Promise<boolean> {
    return this.world.request(`${this.access.name} ${what} ${this.file.path}`, () =>
      work().catch((error: unknown) => {
        this.lastError = String(error);
        throw error;
      }),
    );
  }

  saw(files: Tree, startMs: number): void {
    this.world.saw(this.access.name, files, startMs);
  }

  wroteInPlace(stamp: number, openedMs: number): void {
    const { world, file } = this;
    if (world.conditions.explain(`${file.path} ESTALE`, openedMs, world.nowMs())) world.strandedStamps.add(stamp);
  }

  /** `call` returns whether it has changed the file. */
  async change(what: Write['mode'] | 'remove' | 'rename', files: Tree, call: () => Promise<boolean>): Promise<boolean> {
    const { world, access, file } = this;
    const startMs = world.nowMs();
    // Other clients may have the old file open.
    const endUnlink =
      what === 'overwrite' || what === 'truncate'
        ? undefined
        : world.conditions.begin(new RegExp(`${file.path}.*(ESTALE|stale file|error -116)`, 'is'));
    const end = world.contents.begin(`${what} by ${access.name}`, files, { truncates: what === 'truncate' });
    let outcome: Outcome = 'failed';
    const hasSucceeded = await this.attempt(what, async () => {
      outcome = (await call()) && (this.syncs || !access.buffers) ? 'stored' : 'buffered';
    });
    end(outcome);
    endUnlink?.();
    world.log(`${access.name} ${what} ${textOf(files)} since ${startMs.toFixed(0)}: ${outcome}`);
    return hasSucceeded;
  }
}
