import { TempSystem } from '../src/index.js';

describe('the diagnostic commands of daos', () => {
  let temp: TempSystem;
  const daos = (line: string) => temp.daos(line.split(' '));
  const json = async (line: string) => JSON.parse((await daos(`-j ${line}`)).stdout).response;

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 2 });
  });
  afterAll(() => temp.remove());

  it('pool query-targets shows all targets of a rank, or the named ones, as dmg does', async () => {
    const withoutFree = (text: string) => text.replaceAll(/Free: .*/g, '');
    const { stdout } = await daos('pool query-targets tank --rank 0');
    expect(stdout.match(/^Target: state up_in$/gm)).toHaveLength(2);
    expect(withoutFree(stdout)).toBe(withoutFree((await temp.dmg(['pool', 'query-targets', 'tank', '--rank', '0'])).stdout));
    expect(await json('pool query-targets tank --rank 0 --target-idx 1')).toMatchObject([
      { target_state: 'up_in', space: [{ media_type: 'scm' }, { media_type: 'nvme' }] },
    ]);
    expect((await daos('pool query-targets tank --rank 9')).stderr).toMatch(/rank:target 9:0: DER_NONEXIST/);
    expect((await daos('pool query-targets tank --rank 0 --target-idx 0,2')).stderr).toMatch(/rank:target 0:2: DER_NONEXIST/);
  });

  it('pool autotest passes, skips what one engine cannot do, and leaves no container', async () => {
    const before = await json('container list tank');
    const { steps } = (await json('pool autotest tank --deadline-limit 1')) as { steps: { step: number; status: string }[] };
    const having = (wanted: string) => steps.filter(({ status }) => status === wanted).map(({ step }) => step);
    expect(having('PASS')).toEqual([2, 10, 11, 20, 21, 23, 24, 25, 27, 28, 29, 31, 97]);
    expect(having('SKIP')).toEqual([40, 42]);
    expect(await json('container list tank')).toEqual(before);
  });

  it('health net-test measures each endpoint, and reports one that does not respond', async () => {
    expect((await daos('health net-test -c 50')).stdout).toMatch(
      /Send RPC Size {2}: 1\.0+ KiB[^]*Server Endpoint: 0:0\n {2}RPC Throughput : \d/,
    );
    expect(await json('health net-test -c 50 -t 0,2,40 -s 0')).toMatchObject({
      results: [
        { endpoint: '0:0', rpcs: 50 },
        { endpoint: '0:2', rpcs: 50 },
      ],
      failures: [{ endpoint: '0:40', error: expect.stringMatching(/^DER_(?!CANCELED)/) }],
    });
    expect(await daos('health net-test -r 0-1')).toMatchObject({ code: 1, stderr: expect.stringContaining('no joined rank 1') });
    expect(await daos('health net-test -c 0')).toMatchObject({ code: 1, stderr: expect.stringContaining('repetitions is 0') });
  });
});
