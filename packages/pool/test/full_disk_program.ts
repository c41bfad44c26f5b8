// Run by full_disk.long.test.ts where the temporary folder is a small file system of its own. Prints what became of the writes.
import { appendFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { isDaosError } from '@daos/common';

import { PATH_USER } from '../src/ds/service/layout.js';
import { attrsGet } from '../src/ds/ops/attr_ops.js';
import { poolSetAttrs } from '../src/ds/ops/props.js';
import { ServiceFixture } from './service_fixture.js';

const VALUE_BYTES = 4096;
/** More than the file system holds. */
const WRITES_MAX = 20_000;
const RETRIES_MAX = 600;

const ballast = join(tmpdir(), 'ballast');
const fixture = new ServiceFixture();
const acknowledged: string[] = [];
let count = 0;

const valueOf = (name: string) => Buffer.alloc(VALUE_BYTES, name);

/** Name of the error that refused the write; undefined when it was acknowledged. */
async function write(): Promise<string | undefined> {
  const name = `attribute ${count++}`;
  try {
    await fixture.replica.serve((service) => poolSetAttrs(service, fixture.op(), [{ name, value: valueOf(name) }]));
    acknowledged.push(name);
    return undefined;
  } catch (error) {
    return isDaosError(error) ? error.der : String(error);
  }
}

function fillDisk(): void {
  for (const bytes of [65_536, 4096]) {
    try {
      for (;;) appendFileSync(ballast, Buffer.alloc(bytes));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    }
  }
}

async function untilWritten(): Promise<void> {
  for (let retries = 0, refusal = await write(); refusal !== undefined; refusal = await write()) {
    if (++retries > RETRIES_MAX) throw new Error(`still refused with ${refusal} after ${RETRIES_MAX} retries`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

await fixture.create();
await untilWritten();
fillDisk();
let refusal: string | undefined;
while (refusal === undefined && count < WRITES_MAX) refusal = await write();
rmSync(ballast);
await untilWritten();
await fixture.restart();
await untilWritten();
const found = new Map(
  await fixture.service.read((tx) => attrsGet(tx, PATH_USER, acknowledged).map((value, index) => [acknowledged[index], value])),
);
const lost = acknowledged.filter((name) => !valueOf(name).equals(found.get(name) ?? Buffer.alloc(0)));
await fixture.remove();
process.stdout.write(`${JSON.stringify({ refusal, lost })}\n`);
