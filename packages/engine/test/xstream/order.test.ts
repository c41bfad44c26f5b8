import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { startEngine, type EngineOptions } from '../../src/index.js';
import { FAIL, LOG } from './ordered_module.js';

const url = new URL('./ordered_module.js', import.meta.url).href;

describe('the order of start and shutdown', () => {
  let dir: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'daos-order-'));
    writeFileSync(join(dir, LOG), '');
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  const options = (): EngineOptions => ({
    modules: ['first', 'second'].map((exportName) => ({ url, exportName })),
    targetCount: 1,
    storageDir: dir,
    socketDir: dir,
    standalone: { rank: 0 },
  });
  const failAt = (step: string): void => writeFileSync(join(dir, FAIL), step);
  const steps = (): string[] =>
    readFileSync(join(dir, LOG), 'utf8')
      .split('\n')
      .filter((line) => line !== '');

  const UP = [
    'first start target',
    'second start target',
    'first start system',
    'second start system',
    'first setup target',
    'second setup target',
    'first setup system',
    'second setup system',
  ];
  const DOWN = [
    'second cleanup system',
    'first cleanup system',
    'second cleanup target',
    'first cleanup target',
    'second fini target',
    'first fini target',
    'second fini system',
    'first fini system',
  ];

  it('is that of the list on the way up, and the reverse on the way down', async () => {
    const engine = await startEngine(options());
    expect(steps()).toEqual(UP);
    await engine.stop();
    expect(steps()).toEqual([...UP, ...DOWN]);
  });

  it('goes on with what is left when a module cannot clean up', async () => {
    failAt('second cleanup system');
    const engine = await startEngine(options());
    await engine.stop();
    expect(steps()).toEqual([...UP, ...DOWN]);
  });

  it('ends the modules that were started when a later one fails to', async () => {
    failAt('second start target');
    await expect(startEngine(options())).rejects.toThrow('module second: start: wanted');
    expect(steps()).toEqual(['first start target', 'second start target', 'first fini target']);
  });

  it('stops setting up at the first error', async () => {
    failAt('first setup target');
    await expect(startEngine(options())).rejects.toThrow('module first: setup: wanted');
    expect(steps().filter((step) => step.includes('setup'))).toEqual(['first setup target']);
  });
});
