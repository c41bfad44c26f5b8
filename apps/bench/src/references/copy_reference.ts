import { spawn } from 'node:child_process';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { inTemporaryDirectory } from '../measure/temporary.js';

export const COPY_REFERENCE = 'plain copy between two processes, durable every 4 MiB';
const FLUSH_BYTES = 4 * 1024 * 1024;
const SOURCE = fileURLToPath(new URL('./copy_source.js', import.meta.url));

/** Seconds that it takes to bring so many bytes from another process to a file; `dir` is where both files are. */
export async function measureCopy(bytes: number, dir: string): Promise<number> {
  return inTemporaryDirectory(dir, async (work) => {
    const from = await open(join(work, 'from'), 'w');
    const block = Buffer.alloc(FLUSH_BYTES, 'v');
    for (let left = bytes; left > 0; left -= block.length) await from.write(block, 0, Math.min(left, block.length));
    await from.close();
    const into = await open(join(work, 'to'), 'w');
    const source = spawn(process.execPath, [SOURCE, join(work, 'from')], { stdio: ['ignore', 'pipe', 'inherit'] });
    let startMs: number | undefined;
    let unflushed = 0;
    for await (const chunk of source.stdout as AsyncIterable<Buffer>) {
      // the process takes a while to start
      startMs ??= performance.now();
      await into.write(chunk);
      unflushed += chunk.length;
      if (unflushed < FLUSH_BYTES) continue;
      await into.datasync();
      unflushed = 0;
    }
    await into.datasync();
    await into.close();
    return (performance.now() - (startMs ?? 0)) / 1000;
  });
}
