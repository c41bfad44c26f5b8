import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface Scratch {
  /** An empty folder of the test that runs. */
  readonly dir: string;
  /** Writes a file in it; the result is its path. */
  file(content: string | Buffer): Promise<string>;
}

/** Gives each test of the calling file a folder, and removes it afterwards. */
export function scratchPerTest(): Scratch {
  let dir = '';
  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), 'ddb-test-'));
  });
  afterEach(() => rm(dir, { recursive: true, force: true }));
  return {
    get dir() {
      return dir;
    },
    async file(content) {
      const path = join(dir, 'source');
      await writeFile(path, content);
      return path;
    },
  };
}
