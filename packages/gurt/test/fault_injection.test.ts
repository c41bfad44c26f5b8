import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { FailGroup, FailId, FailMode, FaultAttribute, FaultInjection, parseFaultConfig, type FaultAttributeOptions } from '../src/index.js';

function hits(attribute: FaultAttribute, count: number): string {
  return Array.from({ length: count }, () => (attribute.shouldFail() ? 'x' : '.')).join('');
}

function pattern(options: Partial<FaultAttributeOptions>, count = 12, seed = 7): string {
  return hits(new FaultAttribute({ id: 100, ...options }, seed), count);
}

describe('a fault attribute', () => {
  it('fires at every hit by default', () => {
    expect(pattern({}, 4)).toBe('xxxx');
  });

  it('with an interval fires at every so-many-th hit', () => {
    expect(pattern({ interval: 3 }, 9)).toBe('..x..x..x');
    expect(pattern({ interval: 0 }, 3)).toBe('xxx');
  });

  it('fires max_faults times at most', () => {
    expect(pattern({ maxFaults: 2 }, 5)).toBe('xx...');
    expect(pattern({ maxFaults: 2, interval: 2 }, 8)).toBe('.x.x....');
  });

  it('never fires with a probability of none, and always without a denominator', () => {
    expect(pattern({ probabilityX: 0 }, 3)).toBe('...');
    expect(pattern({ probabilityX: 0, probabilityY: 0 }, 3)).toBe('...');
    expect(pattern({ probabilityY: 0 }, 3)).toBe('xxx');
  });

  it('fires about as often as its probability says', () => {
    const attribute = new FaultAttribute({ id: 1, probabilityX: 25, probabilityY: 100 }, 11);
    hits(attribute, 10_000);
    expect(attribute.faultCount).toBeGreaterThan(2300);
    expect(attribute.faultCount).toBeLessThan(2700);
  });

  it('repeats its sequence for a seed, and has another than its neighbours', () => {
    const rule = { probabilityX: 1, probabilityY: 2 };
    expect(pattern(rule, 64)).toBe(pattern(rule, 64));
    expect(pattern({ ...rule, id: 101 }, 64)).not.toBe(pattern(rule, 64));
    expect(pattern(rule, 64, 8)).not.toBe(pattern(rule, 64));
  });

  it('counts only those hits towards the limit that fired', () => {
    const attribute = new FaultAttribute({ id: 3, maxFaults: 1, interval: 4 }, 0);
    expect(hits(attribute, 3)).toBe('...');
    expect(attribute.faultCount).toBe(0);
    expect(hits(attribute, 5)).toBe('x....');
  });
});

describe('the configuration of faults', () => {
  it('is read from YAML with defaults', () => {
    const config = parseFaultConfig(
      `
seed: 4663
thread_default: false
fault_config:
  - id: 0x1a
    interval: 5
    max_faults: 10
    probability_x: 1
    probability_y: 3
    err_code: -1011
    argument: "later"
  - id: 100
`,
      'fi.yaml',
    );
    expect(config).toEqual({
      seed: 4663,
      threadDefault: false,
      attributes: [
        { id: 26, interval: 5, maxFaults: 10, probabilityX: 1, probabilityY: 3, errorCode: -1011, argument: 'later' },
        { id: 100 },
      ],
    });
    expect(parseFaultConfig('', 'fi.yaml')).toEqual({ seed: 0, threadDefault: true, attributes: [] });
  });

  it.each([
    ['seed: [1]', 'INVAL', 'line 1: key "seed" is not a single value'],
    ['seed: -1', 'INVAL', 'line 1: key "seed" is not an integer'],
    ['sede: 1', 'INVAL', 'line 1: key "sede" unknown key'],
    ['- 1', 'INVAL', 'line 1: is not a map'],
    ['fault_config: 5', 'INVAL', 'line 1: key "fault_config" is not a list'],
    ['fault_config:\n  - 5', 'INVAL', 'line 2: key "fault_config[0]" is not a map'],
    ['fault_config:\n  - interval: 2', 'MISC', 'line 2: key "fault_config[0].id" is missing'],
    ['fault_config:\n  - id: 1\n  - id: 2\n    interval: {a: 1}', 'INVAL', 'line 4: key "fault_config[1].interval" is not a single value'],
    ['fault_config:\n  - id: 1\n    intervall: 2', 'INVAL', 'line 3: key "fault_config[0].intervall" unknown key'],
    ['thread_default: 3', 'INVAL', 'line 1: key "thread_default" is neither true nor false'],
    ['seed: 1\nseed: 2', 'INVAL', 'line 2: '],
    ['fault_config:\n  - id: "1"', 'INVAL', 'line 2: key "fault_config[0].id" is not an integer'],
  ])('is refused when it says %j', (text, der, message) => {
    expect(() => parseFaultConfig(text, '/etc/fi.yaml')).toThrow(
      expect.objectContaining({
        name: 'GurtError',
        der,
        message: expect.stringContaining(`/etc/fi.yaml, ${message}`) as string,
      }) as Error,
    );
  });
});

describe('fault injection', () => {
  const dir = mkdtempSync(join(tmpdir(), 'daos-fault-'));
  afterAll(() => rmSync(dir, { recursive: true }));

  function configured(attributes: readonly FaultAttributeOptions[], threadDefault = true): FaultInjection {
    const faults = new FaultInjection();
    faults.configure({ seed: 1, threadDefault, attributes });
    return faults;
  }

  it('does nothing and cannot be switched without a configuration', () => {
    const faults = new FaultInjection();
    faults.configureFromEnvironment({});
    expect(faults.shouldFail(1)).toBe(false);
    expect(() => faults.enable()).toThrow(/^DER_NOSYS: .*D_FI_CONFIG/);
    expect(() => faults.disable()).toThrow(/^DER_NOSYS/);
    faults.setAttribute({ id: 1 });
    expect(faults.shouldFail(1)).toBe(false);
  });

  it('reads the file that the environment names; lookup of an unknown id finds nothing', () => {
    const path = join(dir, 'fi.yaml');
    writeFileSync(path, 'fault_config: [{id: 7, err_code: 5, argument: abc}]');
    const faults = new FaultInjection();
    faults.configureFromEnvironment({ D_FI_CONFIG: path });
    expect(faults.shouldFail(7)).toBe(true);
    expect(faults.shouldFail(8)).toBe(false);
    expect(faults.lookup(7)).toMatchObject({ errorCode: 5, argument: 'abc', faultCount: 1 });
    expect(faults.lookup(8)).toBeUndefined();
    expect(() => faults.configureFromEnvironment({ D_FI_CONFIG: join(dir, 'none') })).toThrow(/cannot read .*none/);
    writeFileSync(path, `# ${'x'.repeat(1024 * 1024)}`);
    expect(() => faults.configureFromEnvironment({ D_FI_CONFIG: path })).toThrow(/larger than/);
  });

  it('never fires while disabled, and goes on counting when enabled again', () => {
    const faults = configured([{ id: 7, maxFaults: 2 }]);
    expect(faults.shouldFail(7)).toBe(true);
    faults.disable();
    expect([faults.shouldFail(7), faults.isEnabled]).toEqual([false, false]);
    faults.enable();
    expect([faults.shouldFail(7), faults.shouldFail(7)]).toEqual([true, false]);
  });

  it('stays out of a thread that did not ask for it', () => {
    const faults = configured([{ id: 7 }], false);
    expect(faults.shouldFail(7)).toBe(false);
    faults.enableThread(true);
    expect(faults.shouldFail(7)).toBe(true);
  });

  it('begins anew with an attribute that is set again', () => {
    const faults = configured([{ id: 7, maxFaults: 1 }]);
    expect([faults.shouldFail(7), faults.shouldFail(7)]).toEqual([true, false]);
    faults.setAttribute({ id: 7, maxFaults: 1 });
    expect(faults.shouldFail(7)).toBe(true);
  });
});

describe('a fail location', () => {
  const id = FailId.POOL_CONNECT_FAIL_CORPC;
  const outcomes = (faults: FaultInjection, count: number, at: number = id): boolean[] =>
    Array.from({ length: count }, () => faults.check(at));

  it('fires once', () => {
    const faults = new FaultInjection();
    faults.setFailLoc(id | FailMode.ONCE);
    expect(outcomes(faults, 3)).toEqual([true, false, false]);
    faults.setFailLoc(id | FailMode.ONCE);
    expect(outcomes(faults, 2)).toEqual([true, false]);
  });

  it('fires as often as the fail number says', () => {
    const faults = new FaultInjection();
    faults.failNum = 2;
    faults.setFailLoc(id | FailMode.SOME);
    expect(outcomes(faults, 4)).toEqual([true, true, false, false]);
  });

  it('fires always until it is cleared', () => {
    const faults = new FaultInjection();
    faults.failValue = 42;
    faults.setFailLoc(id | FailMode.ALWAYS);
    expect(outcomes(faults, 3)).toEqual([true, true, true]);
    expect([faults.failLoc, faults.failValue]).toEqual([id | FailMode.ALWAYS, 42]);
    faults.setFailLoc(0);
    expect(outcomes(faults, 2)).toEqual([false, false]);
  });

  it('leaves other places alone', () => {
    const faults = new FaultInjection();
    faults.setFailLoc(id | FailMode.ALWAYS);
    expect(faults.check(FailId.POOL_DISCONNECT_FAIL_CORPC)).toBe(false);
  });

  it('counts per group', () => {
    const faults = new FaultInjection();
    const system = (FailGroup.SYSTEM_TEST << 16) | 0x62;
    faults.setFailLoc(system | FailMode.ONCE);
    expect(faults.check(id)).toBe(false);
    expect(outcomes(faults, 2, system)).toEqual([true, false]);
  });

  it('keeps what is left of the mode when it is set without one', () => {
    const faults = new FaultInjection();
    faults.setFailLoc(id);
    expect(faults.check(id)).toBe(false);
    faults.setFailLoc(id | FailMode.ALWAYS);
    faults.setFailLoc(FailId.CONT_OPEN_FAIL);
    expect([faults.check(FailId.CONT_OPEN_FAIL), faults.check(id)]).toEqual([true, false]);
  });

  it('gives way to the configuration for another id', () => {
    const faults = new FaultInjection();
    faults.configure({ seed: 0, threadDefault: true, attributes: [{ id: 0x68, maxFaults: 1 }] });
    expect(outcomes(faults, 2, FailId.CONT_OPEN_FAIL)).toEqual([true, false]);
    faults.reset();
    expect(faults.check(FailId.CONT_OPEN_FAIL)).toBe(false);
    expect(() => faults.enable()).toThrow(/NOSYS/);
  });

  it('is a number that is not negative', () => {
    const faults = new FaultInjection();
    expect(() => faults.setFailLoc(-1)).toThrow(/^DER_INVAL: invalid fail location -1/);
    expect(() => faults.setFailLoc(1.5)).toThrow(/DER_INVAL/);
  });

  it('has the ids that tests of DAOS use', () => {
    expect([FailId.POOL_CREATE_FAIL_CORPC, FailId.MD_OP_PASS_NOREPLY, FailId.CONT_DESTROY_FAIL_POST, FailId.MGMT_CREATE_QUERY]).toEqual([
      0x10060, 0x1006c, 0x100a3, 0x100e0,
    ]);
  });
});
