import { readFileSync, writeFileSync } from 'node:fs';

import { PoolCreateResp, PoolSetPropResp, type PoolSetPropReq } from '@daos/proto/mgmt/pool';

import { dmg, scratch, setUp, tearDown } from './harness.js';

beforeAll(setUp);
afterAll(tearDown);

const created = (dataBytes: bigint) => PoolCreateResp.fromPartial({ svcReps: [0], tgtRanks: [0], tierBytes: [10n ** 9n, dataBytes] });
const ANSWERS = { PoolCreate: created(10n ** 10n), PoolSetProp: PoolSetPropResp.fromPartial({}) };
const SET_PROP = ['pool', 'set-prop', 'tank', 'reclaim:time'];

/** The settings that the lines on stderr report as having no effect. */
const noticed = (err: string) =>
  err.split('\n').flatMap((line) => (line ? (/^NOTICE: (.*) has no effect: ./.exec(line)?.[1] ?? line) : []));

function configFile(text: string): string {
  writeFileSync(scratch('other.yml'), text);
  return scratch('other.yml');
}

describe('dmg: settings without an effect', () => {
  it('are reported on stderr by pool create, whose JSON output stays valid', async () => {
    const ran = await dmg(ANSWERS, '-j', 'pool', 'create', '-z', '11G', '-P', 'ec_pda:2,scrub:lazy', '-P', 'rp_pda:3', 'tank');
    expect(noticed(ran.err)).toEqual(['property ec_pda:2', 'property rp_pda:3']);
    expect(JSON.parse(ran.out)).toMatchObject({ status: 0, response: { svc_reps: [0] } });
  });

  it('are reported by pool set-prop, for the values concerned and only when they were stored', async () => {
    expect(await dmg(ANSWERS, ...SET_PROP)).toMatchObject({ code: 0, err: '' });
    const ran = await dmg(ANSWERS, 'pool', 'set-prop', 'tank', 'reclaim:snapshot');
    expect(ran).toMatchObject({ code: 0, out: 'pool set-prop succeeded\n' });
    expect(noticed(ran.err)).toEqual(['property reclaim:snapshot']);
    expect((await dmg({ PoolSetProp: new Error('refused') }, 'pool', 'set-prop', 'tank', 'reclaim:snapshot')).err).not.toContain('NOTICE');
  });

  it('include svc_rf beside --nsvc, and --tier-ratio on ranks with one tier', async () => {
    const create = ['pool', 'create', '-z', '11G', '-t', '10,90', '-P', 'svc_rf:1', 'tank'];
    expect((await dmg(ANSWERS, ...create)).err).toBe('');
    expect(noticed((await dmg({ PoolCreate: created(0n) }, ...create, '--nsvc', '1')).err)).toEqual(['property svc_rf', '--tier-ratio']);
  });

  it('include --mem-ratio of pool create', async () => {
    expect(noticed((await dmg(ANSWERS, 'pool', 'create', '-z', '11G', '--mem-ratio', '50%', 'tank')).err)).toEqual(['--mem-ratio']);
  });

  it('include client_cert_dir in daos_control.yml', async () => {
    const path = configFile('hostlist: [127.0.0.1]\ntransport_config: {allow_insecure: true, client_cert_dir: /x}\n');
    expect(noticed((await dmg(ANSWERS, '-o', path, ...SET_PROP)).err)).toEqual([`${path}: transport_config.client_cert_dir`]);
  });

  it('include --allow-proxy', async () => {
    expect(noticed((await dmg(ANSWERS, '--allow-proxy', ...SET_PROP)).err)).toEqual(['--allow-proxy']);
  });

  it('include --json-logging without a log; with one, its lines are JSON', async () => {
    expect(noticed((await dmg(ANSWERS, '-J', ...SET_PROP)).err)).toEqual(['--json-logging']);
    expect((await dmg(ANSWERS, '-J', '--log-file', scratch('dmg.log'), ...SET_PROP)).err).toBe('');
    expect(JSON.parse(readFileSync(scratch('dmg.log'), 'utf8'))).toMatchObject({
      level: 'DEBUG',
      message: expect.stringContaining('PoolSetProp'),
    });
  });
});

describe('daos_control.yml', () => {
  it('addresses requests by the name, hostlist and port that it has', async () => {
    const sent: unknown[] = [];
    const PoolSetProp = ({ sys }: PoolSetPropReq, address: string) => {
      sent.push({ sys, address });
      return ANSWERS.PoolSetProp;
    };
    const path = configFile('name: other\nhostlist: [127.0.0.7]\nport: 12345\ntransport_config: {allow_insecure: true}\n');
    await dmg({ PoolSetProp }, '-o', path, ...SET_PROP);
    expect(sent).toEqual([{ sys: expect.stringMatching(/^other-/), address: '127.0.0.7:12345' }]);
  });
});
