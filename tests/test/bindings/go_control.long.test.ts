import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { TempSystem, WORKSPACE, runCommand } from '../../src/index.js';
import { itWith } from '../../src/mounts.js';

const MODULE = join(WORKSPACE, 'bindings/go/proto');
/** Where Debian installs the sources of gRPC and protobuf. */
const DEBIAN_GOPATH = '/usr/share/gocode';

describe('the Go management package', () => {
  const it = itWith('go', 'protoc', 'protoc-gen-go', 'protoc-gen-go-grpc');
  const work = mkdtempSync(join(tmpdir(), 'daos-go-'));
  const [certificates, cwd] = [join(work, 'certificates'), join(work, 'src/daos/proto')];
  let temp: TempSystem;
  let hosts: string[];

  /** Without modules, so that the dependencies are Debian's and nothing is downloaded. */
  async function run(command: string): Promise<string> {
    const env = {
      ...process.env,
      GO111MODULE: 'off',
      GOTOOLCHAIN: 'local',
      GOPATH: `${work}:${DEBIAN_GOPATH}`,
      DAOS_TEST_CERTS: certificates,
    };
    return (await promisify(execFile)('sh', ['-ec', `exec >&2; ${command}`], { cwd, env })).stderr;
  }
  const example = (address: string, directory = certificates) => run(`${work}/bin/example -address ${address} -certs ${directory}`);

  beforeAll(async () => {
    cpSync(MODULE, cwd, { recursive: true });
    expect(await runCommand('server', 'daos_server', ['cert', 'generate', '--dir', certificates])).toMatchObject({ code: 0 });
    temp = await TempSystem.start({ certificates, servers: 3, targets: 1, size: 1_000_000_000n });
    hosts = temp.system.folder.readPlan().map(({ port }) => `127.0.0.1:${port}`);
  });
  afterAll(async () => {
    await temp.remove();
    rmSync(work, { recursive: true, force: true });
  });

  it('builds as it is committed, and its example lists ranks and pools only of a trusted server', async () => {
    await run('go install ./...; go vet ./control ./example; go test -c ./control');
    expect(await example(hosts[0]!)).toMatch(/^(rank \d: joined\n){3}pool tank: ready\n$/i);
    const distrustful = join(work, 'distrustful');
    cpSync(certificates, distrustful, { recursive: true });
    cpSync(join(certificates, 'agent.crt'), join(distrustful, 'daosCA.crt'));
    await expect(example(hosts[0]!, distrustful)).rejects.toThrow('unknown authority');
  });

  it('manages pools through a follower, also when the leader has just died', async () => {
    const port = /Current Leader: \S+(:\d+)/.exec((await temp.dmg(['system', 'leader-query'])).stdout)![1]!;
    const leader = hosts.findIndex((host) => host.endsWith(port));
    const follower = hosts.at(leader - 1);
    expect(await run(`DAOS_TEST_HOST=${follower} ./control.test`)).toBe('PASS\n');
    await temp.system.killServer(leader);
    expect(await run(`DAOS_TEST_HOST=${follower} ./control.test -test.run LifeCycle`)).toBe('PASS\n');
    expect(await example(`${hosts[leader]},${follower}`)).toContain('pool tank');
    await expect(example(hosts[leader]!)).rejects.toThrow('no server of the system can be reached');
  });

  it('has the messages that "go generate" makes', async () => {
    symlinkSync(join(WORKSPACE, 'proto'), join(work, 'proto'));
    expect(await run(`go generate; go build ./...; for name in chk mgmt shared; do diff -rq $name ${MODULE}/$name; done`)).toBe('');
  });
});
