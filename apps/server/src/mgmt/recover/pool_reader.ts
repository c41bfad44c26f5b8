import { execFile } from 'node:child_process';
import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { DaosError, isUuid, type Uuid } from '@daos/common';
import { INSPECT_FLAG } from '@daos/mgmt/rpc';
import type { StorageSurveyResp_Pool } from '@daos/proto/mgmt/recover';

import { enginePath } from '../../harness/engine_command.js';

/** In a pool's directory: the map, and the replica of the service. */
const READ_FILES_RE = /^(pool_map|rdb-pool(-log\.\d+)?)$/;
/** The largest reply of the control port. */
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Has the engine's program read the pools of one rank, in a process of its own: the rank's engine may be unable to join, and its files
 * may be damaged. Callers poll, so a result is kept until the files change.
 */
export class PoolReader {
  private readonly known = new Map<Uuid, { readonly stamp: string; readonly contents: Buffer }>();
  private tail: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly storageDir: string,
    private readonly rank: number,
  ) {}

  /** All stored pools, with the contents of the `wanted` ones. DER_AGAIN while one of these keeps changing. */
  read(wanted: readonly Uuid[]): Promise<StorageSurveyResp_Pool[]> {
    const turn = this.tail.then(() => this.readAlone(wanted));
    this.tail = turn.catch(() => undefined);
    return turn;
  }

  private async readAlone(wanted: readonly Uuid[]): Promise<StorageSurveyResp_Pool[]> {
    const stored = (await readdir(this.storageDir)).filter(isUuid);
    const stamped = await Promise.all(
      stored.filter((uuid) => wanted.includes(uuid)).map(async (uuid) => ({ uuid, stamp: await this.stampOf(uuid) })),
    );
    const changed = stamped.filter(({ uuid, stamp }) => this.known.get(uuid)?.stamp !== stamp);
    const lines = changed.length > 0 ? await this.inspect(changed.map(({ uuid }) => uuid)) : [];
    for (const [index, { uuid, stamp }] of changed.entries()) {
      if (!lines[index]) throw new DaosError('AGAIN', `the service replica of pool ${uuid} on rank ${this.rank} is being written`);
      this.known.set(uuid, { stamp, contents: Buffer.from(lines[index], 'base64') });
    }
    return stored.map((uuid) => ({ uuid, contents: (wanted.includes(uuid) && this.known.get(uuid)?.contents) || Buffer.alloc(0) }));
  }

  private async stampOf(pool: Uuid): Promise<string> {
    const directory = join(this.storageDir, pool);
    const files = (await readdir(directory)).filter((name) => READ_FILES_RE.test(name));
    const stats = await Promise.all(files.map((name) => stat(join(directory, name), { bigint: true }).catch(() => undefined)));
    return files.map((name, index) => `${name} ${stats[index]?.ino} ${stats[index]?.mtimeNs}`).join();
  }

  private async inspect(pools: readonly Uuid[]): Promise<string[]> {
    // Removed here, because the process may crash.
    const scratch = await mkdtemp(join(tmpdir(), 'daos-inspect-'));
    const options = { env: { ...process.env, TMPDIR: scratch }, maxBuffer: OUTPUT_BYTES_MAX };
    try {
      const args = [enginePath(), INSPECT_FLAG, this.storageDir, String(this.rank), ...pools];
      return (await promisify(execFile)(process.execPath, args, options)).stdout.split('\n');
    } finally {
      await rm(scratch, { recursive: true, force: true });
    }
  }
}
