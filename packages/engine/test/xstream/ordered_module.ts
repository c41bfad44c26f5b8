import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { EngineModule, Xstream } from '../../src/index.js';

/** File in the storage folder to which the modules below write what is done to them. */
export const LOG = 'log';
/** Another, with the `<module> <step> <xstream>` that fails. */
export const FAIL = 'fail';

function ordered(name: string, id: number): EngineModule {
  const note = (xs: Xstream, step: string): void => {
    const line = `${name} ${step} ${xs.kind}`;
    const { storageDir } = xs.engine;
    appendFileSync(join(storageDir, LOG), `${line}\n`);
    const fail = join(storageDir, FAIL);
    if (existsSync(fail) && readFileSync(fail, 'utf8') === line) throw new Error('wanted');
  };
  return {
    name,
    id,
    version: 1,
    start(xs) {
      note(xs, 'start');
      return {
        setup: () => note(xs, 'setup'),
        cleanup: () => note(xs, 'cleanup'),
        fini: () => note(xs, 'fini'),
      };
    },
  };
}

export const first = ordered('first', 43);
export const second = ordered('second', 44);
