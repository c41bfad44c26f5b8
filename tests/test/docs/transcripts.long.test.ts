import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Machines, machinesMissing } from '../../src/machines.js';
import { itWith, mountObstacle } from '../../src/mounts.js';
import { manualExamples } from '../../src/transcript/examples.js';
import { HOSTS, play } from '../../src/transcript/player.js';
import { shippedCommands } from '../../src/transcript/shipped_commands.js';
import { TranscriptParser } from '../../src/transcript/transcript.js';

const TIMEOUT_MS = 3_600_000;
const missing = machinesMissing() ?? mountObstacle();
const transcripts = new TranscriptParser(await shippedCommands(), manualExamples()).readAll();

(missing === undefined ? describe : describe.skip)(`the commands and the manual's examples${missing ? ` (${missing})` : ''}`, () => {
  const it = itWith('aws', 'cc', 'curl', 'openssl', 'pkg-config', 'zstd');
  let shared: string;
  let machines: Machines;

  beforeAll(async () => {
    shared = mkdtempSync(join(tmpdir(), 'daos-transcripts-'));
    machines = await Machines.start(HOSTS, shared, { hasWorkspace: true });
  });
  afterAll(async () => {
    await machines.remove();
    rmSync(shared, { recursive: true, force: true });
  });

  for (const [name, steps] of transcripts) {
    it(`do what ${name} says`, async () => expect(await play(machines, steps)).toEqual([]), TIMEOUT_MS);
  }
});
