import type { Container } from '@daos/client';
import type { ObjectId } from '@daos/common';
import { dfsWriteTimes } from '@daos/dfs';
import { EpochWriter, TreeView, type CommonSnapshot } from '@daos/dfs/internal';

import type { FailureScope } from '../failure_scope.js';
import type { ObjectRecord, Progress } from '../records.js';
import { ValueWriter } from './value_writer.js';

interface WriterOptions {
  readonly progress?: Pick<Progress, 'searched'> | undefined;
  /** The records are from a snapshot of the same container, so their objects are not new to its pool. */
  readonly isOwnData?: boolean;
}

/** Applies the records of objects. Punches are durable before the first value is sent, and values before the first time. */
export class ObjectWriter {
  private readonly punches: ValueWriter;
  private readonly values: ValueWriter;
  private readonly epochs: EpochWriter;
  private punched: Promise<void> | undefined;

  constructor(
    private readonly container: Container,
    private readonly scope: FailureScope,
    { progress, isOwnData = false }: WriterOptions = {},
  ) {
    this.punches = new ValueWriter(container, scope, isOwnData);
    this.values = new ValueWriter(container, scope, isOwnData);
    this.epochs = new EpochWriter(new TreeView(container, undefined, scope.signal, progress));
  }

  async add(record: ObjectRecord): Promise<void> {
    if (record.kind === 'punch') return this.punches.add(record);
    await (this.punched ??= this.punches.flush());
    if (record.kind === 'single' || record.kind === 'extents') return this.values.add(record);
    await this.values.flush();
    await (record.kind === 'times' ? dfsWriteTimes(this.container, record, this.scope.signal) : this.epochs.add(record.objects));
  }

  /** Resolves when everything is durable. For the arguments, see `EpochWriter.finish`. */
  async finish(superblock?: ObjectId, common?: CommonSnapshot): Promise<void> {
    await this.punches.flush();
    await this.values.flush();
    if (superblock) await this.epochs.finish(superblock, common);
  }

  /** Resolves when no request is in flight. */
  async settled(): Promise<void> {
    await Promise.all([this.punches.settled(), this.values.settled()]);
  }
}
