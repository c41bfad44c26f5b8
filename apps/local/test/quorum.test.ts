import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { jest } from '@jest/globals';

import { ControlClient } from '@daos/control';

import type { DiskServers } from '../src/disks/disk_servers.js';
import { Quorum } from '../src/disks/quorum.js';
import { Ranks, STEP } from '../src/disks/ranks.js';

it('a start that gives up says why the servers have not reported their quorum', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'daos-quorum-'));
  const [controlConfig, { signal }] = [join(dir, 'daos_control.yml'), new AbortController()];
  writeFileSync(controlConfig, 'transport_config:\n  allow_insecure: true\n');
  const now = jest.spyOn(performance, 'now').mockReturnValue(0);
  jest.spyOn(ControlClient.prototype, 'callMs').mockImplementation(() => {
    now.mockReturnValue(STEP.timeoutMs + 1);
    return Promise.reject(new Error('the database cannot be read'));
  });
  const servers = {
    set: { membership: { phase: 'ready', members: [] }, problems: new Map([[1, 'it is missing']]) },
    host: { folder: { controlConfig }, onStep: () => undefined },
    signal,
    running: [0],
    formatted: [0],
    connect: () => Ranks.connect(controlConfig, signal),
    addressesOf: () => ['127.0.0.1'],
    unjoined: () => Promise.resolve([]),
  } as unknown as DiskServers;
  try {
    await expect(new Quorum(servers).untilServing({ resumes: false, acceptsLoss: false })).rejects.toThrow(
      /gave up waiting for pool tank .*the database cannot be read/,
    );
  } finally {
    jest.restoreAllMocks();
    rmSync(dir, { recursive: true });
  }
});
