import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Coverage } from '../../src/thrash/coverage.js';
import { generatePlan } from '../../src/thrash/generator.js';
import { Violation } from '../../src/thrash/model/violation.js';
import { parseOptions } from '../../src/thrash/options.js';
import { isRecurrence, type Plan } from '../../src/thrash/plan.js';
import { requireSpace } from '../../src/thrash/system/host.js';

const dir = mkdtempSync(join(tmpdir(), 'daos-plans-'));
const planOf = (seed: number): Plan => generatePlan(seed, { coverage: new Coverage(), providers: ['ofi+tcp'] });

function replayed(plan: Plan): Plan | undefined {
  writeFileSync(join(dir, 'plan.json'), JSON.stringify(plan));
  return parseOptions(['--replay', join(dir, 'plan.json')])?.plan;
}

afterAll(() => rmSync(dir, { recursive: true }));

it('every --with counts', () => {
  expect(parseOptions(['--with', 'ranks=1', '--with', 'hasQuotas'])?.settings).toEqual(['ranks=1', 'hasQuotas']);
});

it('an empty --checkout does not mean the working directory', () => {
  expect(() => parseOptions(['--checkout', ''])).toThrow('--checkout is empty');
});

it('generated plans can be replayed', () => {
  for (let seed = 0; seed < 50; seed++) expect(replayed(planOf(seed))).toEqual(planOf(seed));
});

it('a plan that does not mention disks has none', () => {
  expect(replayed(JSON.parse(JSON.stringify(planOf(1)).replace('"hasDisks":false,', '')) as Plan)).toEqual(planOf(1));
});

it.each([
  [['mount'], 'refused', 'only plain'],
  [['staleDisk', 'missingDisk'], 'plain', 'only one'],
] as const)('an edited plan with %j as %s is refused', (operations, variant, message) => {
  const steps = operations.map((operation) => ({ operation, variant, atMs: 0, seed: 1 }));
  expect(() => replayed({ ...planOf(1), rounds: [steps] })).toThrow(message);
});

it('shortening does not drift to another error', () => {
  const error = (message: string): Violation => new Violation('unexplained error', message);
  expect(isRecurrence(error('remove hot/1: EISDIR'), error('remove hot/2: EISDIR'))).toBe(true);
  expect(isRecurrence(error('remove hot/1: EISDIR'), error('the start: timed out'))).toBe(false);
});

it('too little space is blamed on the host', () => {
  expect(() => requireSpace(dir, 2 ** 40)).toThrow('set TMPDIR');
});
