import { readFileSync, rmSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { pollUntil, replaceFile } from '@daos/gurt';
import { AccessKeys, lookUpUser, type AccessKey } from '@daos/s3/keys';

import { POOL_LABEL, type LocalSystem } from './local_system.js';
import { ManagedProcess } from './process.js';

const READY_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 30_000;
const POLL_MS = 50;

/** A `daos_s3` for the system's pool on loopback, with an access key of the current user. */
export class LocalGateway {
  private constructor(
    readonly url: string,
    readonly key: AccessKey,
    /** Sets the endpoint and the credentials when a shell sources it. */
    readonly envFile: string,
    readonly process: ManagedProcess,
  ) {}

  /** Port 0 is any free one. The key of an earlier start is kept unless it was revoked. */
  static async start(system: LocalSystem, port: number, addedEnv: NodeJS.ProcessEnv = {}): Promise<LocalGateway> {
    const { dir, logDir } = system.folder;
    const [envFile, logFile] = [join(dir, 's3.env'), join(logDir, 'daos_s3.out')];
    const key = await accessKeyOf(system, envFile);
    rmSync(logFile, { force: true });
    const command = system.program('s3', 'daos_s3', '--pool', POOL_LABEL, '--listen', `127.0.0.1:${port}`, '--drain-timeout', '5');
    const process = ManagedProcess.start('daos_s3', command, {
      cwd: dir,
      logFile,
      env: { ...addedEnv, DAOS_AGENT_DRPC_DIR: system.agentDir },
    });
    const servedUrl = (): string | undefined => /^Serving .* at (http:\S+)$/m.exec(process.logTail(100))?.[1];
    await pollUntil(() => servedUrl() !== undefined || !process.isRunning, { everyMs: POLL_MS, timeoutMs: READY_TIMEOUT_MS });
    const url = servedUrl();
    if (url === undefined) {
      await process.stop(STOP_TIMEOUT_MS);
      throw new Error(`the S3 gateway did not start: ${process.logTail(1)}`);
    }
    const env = { AWS_ENDPOINT_URL: url, AWS_ACCESS_KEY_ID: key.id, AWS_SECRET_ACCESS_KEY: key.secret, AWS_REGION: 'us-east-1' };
    const lines = Object.entries(env).map(([name, value]) => `export ${name}=${value}\n`);
    await replaceFile(envFile, lines.join(''));
    return new LocalGateway(url, key, envFile, process);
  }

  /** Resolves with a message when the gateway ends. */
  async unexpectedExit(): Promise<string> {
    const { code, signal } = await this.process.exited;
    return `daos_s3 ended with ${signal ?? `code ${code}`}; see ${this.process.logFile}`;
  }

  /** True when it ended cleanly. */
  stop(): Promise<boolean> {
    return this.process.stop(STOP_TIMEOUT_MS);
  }
}

async function accessKeyOf(system: LocalSystem, envFile: string): Promise<AccessKey> {
  await using daos = await daosInit({ agentDir: system.agentDir });
  await using keys = await AccessKeys.open(await daos.poolConnect(POOL_LABEL), { create: true });
  const earlier = await keys.find(earlierKeyId(envFile) ?? '');
  if (earlier) return earlier;
  const identity = await lookUpUser(userInfo().username);
  if (!identity) throw new Error('the S3 gateway needs a user that has a name on this host');
  return await keys.create(identity);
}

function earlierKeyId(envFile: string): string | undefined {
  try {
    return /AWS_ACCESS_KEY_ID=(\w+)/.exec(readFileSync(envFile, 'utf8'))?.[1];
  } catch {
    return undefined;
  }
}
