// While every interface has a file open, one of them changes it. `outcomes.ts` says what the readers may get.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';

import { daosInit, type Daos } from '@daos/client';
import { dfsMount, type Dfs } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';

import { TempSystem, WORKSPACE } from '../../src/index.js';
import { ended, itWith, mountAt, mountObstacle } from '../../src/mounts.js';
import { libraryUser, mountUser, readToEnd, type FileUser } from '../../src/open_files/file_user.js';
import { SCENARIOS, manualTable, type Outcome, type Scenario } from '../../src/open_files/outcomes.js';
import { buildUser, hasFsspec, programUser } from '../../src/open_files/program_user.js';
import { TestGateway, createKey } from '../../src/s3.js';

const MIB = 1 << 20;
/** The large one exceeds what a mount reads ahead. */
const SIZES = [6000, 10 * MIB + 6000];
const FIRST_BYTES = 1000;
const DATA = seededRandom(1).bytes(11 * MIB);
const LANGUAGES = ['c', 'python', 'go'] as const;
const INTERFACES = ['typescript', ...LANGUAGES, 'mount', 'async-mount'];

it('the manual has the table of outcomes', () => {
  expect(readFileSync(join(WORKSPACE, 'docs/concepts/consistency.md'), 'utf8')).toContain(manualTable());
});

describe('a file that is open through every interface', () => {
  const lacks = mountObstacle() ?? (hasFsspec() ? undefined : 'a Python with fsspec (DAOS_PYTHON)');
  const it = lacks === undefined ? itWith('go', 'cc', 'pkg-config') : itWith(lacks);
  const [readers, writers] = [new Map<string, FileUser>(), new Map<string, FileUser>()];
  const [programs, mounts]: [ChildProcess[], ChildProcess[]] = [[], []];
  let temp: TempSystem, daos: Daos, dfs: Dfs, gateway: TestGateway;

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 2 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    const connect = async () => dfsMount(await (await daos.poolConnect('tank')).contOpen('home', { mode: 'rw' }));
    gateway = await TestGateway.start(temp, await createKey(temp));
    const commands = await Promise.all(LANGUAGES.map((language) => buildUser(language, temp.work)));
    for (const [side, users] of [readers, writers].entries()) {
      for (const [name, options] of [['mount'], ['async-mount', '--async']].map(([first, ...rest]) => [first!, rest] as const)) {
        mounts.push(await mountAt(temp, join(temp.work, `${name}${side}`), ['tank', 'home', ...options]));
        users.set(name, mountUser(join(temp.work, `${name}${side}`)));
      }
      for (const [i, [program, ...words]] of commands.entries()) {
        const scratch = join(temp.work, `scratch${side}${i}`);
        const env = { ...process.env, DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
        const child = spawn(program!, [...words, scratch], { env, stdio: ['pipe', 'pipe', 'inherit'] });
        programs.push(child);
        await once(child.stdout, 'data');
        users.set(LANGUAGES[i]!, programUser(child, scratch));
      }
      users.set('typescript', libraryUser(await connect()));
    }
    dfs = await connect();
  }, 600_000);
  afterAll(async () => {
    for (const program of programs) program.stdin?.end();
    for (const mount of mounts) mount.kill('SIGINT');
    await Promise.all([...programs, ...mounts].map(ended));
    await Promise.all([gateway.stop(), daos.close()]);
    await temp.remove();
  });

  /** Returns the new content of the file that was open. */
  async function change(writer: string, { change: kind }: Scenario, path: string, old: Buffer): Promise<Buffer> {
    const [user, half, patch] = [writers.get(writer)!, old.length / 2, Buffer.from(DATA.subarray(7, 2007))];
    if (writer === 's3') {
      const status = await gateway.outcome(
        `${kind === 'remove' ? 'DELETE' : 'PUT'} /home/${path}`,
        kind === 'remove' ? {} : { body: patch },
      );
      expect(status).toMatch(/^20[04]$/);
    } else if (kind === 'append') await user.write(path, old.length, patch);
    else if (kind === 'truncate') await user.truncate(path, half);
    else if (kind === 'overwrite') await user.write(path, half, patch);
    else if (kind === 'rename') await user.rename(path, `${path}.moved`);
    else if (kind === 'remove') await user.remove(path);
    else await dfs.writeFile(`/${path}.new`, patch).then(() => user.rename(`${path}.new`, path));
    if (kind === 'append') return Buffer.concat([old, patch]);
    if (kind === 'overwrite') return Buffer.concat([old.subarray(0, half), patch, old.subarray(half + patch.length)]);
    return kind === 'truncate' ? old.subarray(0, half) : patch;
  }

  for (const writer of [...INTERFACES, 's3']) {
    // S3 changes only whole objects.
    for (const scenario of SCENARIOS.filter(({ change: kind }) => writer !== 's3' || kind === 'replace' || kind === 'remove')) {
      it(`gives allowed results when ${writer} ${scenario.text}`, async () => {
        for (const size of SIZES) {
          const [path, old] = [`${writer}-${scenario.change}-${size}`, Buffer.from(DATA.subarray(0, size))];
          await dfs.writeFile(`/${path}`, old);
          const first = new Map<string, Buffer>();
          for (const [name, reader] of readers) first.set(name, await reader.open(path).then(() => reader.read(0, FIRST_BYTES)));
          const [download] = (await once(gateway.begin(`GET /home/${path}`).outgoing.end(), 'response')) as [IncomingMessage];
          const changed = await change(writer, scenario, path, old);

          const outcomeOf = (data: Buffer, length = data.length): Outcome | string =>
            length !== data.length
              ? `size ${length} of ${data.length} bytes`
              : data.equals(old)
                ? 'old'
                : data.equals(changed)
                  ? 'new'
                  : `${length} other bytes`;
          const wrong: Record<string, string> = {};
          for (const [name, reader] of readers) {
            const outcome = await readToEnd(reader, FIRST_BYTES, 3 * MIB)
              .then(async (rest) => outcomeOf(Buffer.concat([first.get(name)!, rest]), await reader.size()))
              .catch((error: NodeJS.ErrnoException) => (error.code === 'ESTALE' || error.errno === -116 ? 'error' : String(error)));
            await reader.close();
            if (!scenario.file.includes(outcome as Outcome)) wrong[name] = outcome;
          }
          const downloaded = await buffer(download).then(outcomeOf, () => 'error');
          if (!scenario.download.includes(downloaded as Outcome)) wrong['s3'] = downloaded;
          expect({ size, wrong }).toEqual({ size, wrong: {} });
          for (const name of [path, `${path}.moved`]) await dfs.remove(`/${name}`).catch(() => undefined);
        }
      });
    }
  }
});
