import { daosInit } from '@daos/client';
import { dfsMount, isDfsError } from '@daos/dfs';
import { FileClient, type FileAnswer, type FileCall } from '@daos/dfs/testing';

/** A client in a process of its own: AGENT_DIR CONTAINER. Makes the calls that it is sent, one after the other. */

export interface DoneCall {
  readonly call: FileCall;
  /** Of the clock that all processes of a host share. */
  readonly calledNs: string;
  readonly returnedNs: string;
  /** Undefined: nobody knows what became of it; `failure` says why. */
  readonly answer: FileAnswer | undefined;
  readonly failure: string | undefined;
}

const [agentDir = '', container = ''] = process.argv.slice(2);

/** Errors after which a change may have been made. */
function failureOf(error: unknown): string {
  return isDfsError(error) ? error.message : String(error instanceof Error ? error.stack : error);
}

const daos = await daosInit({ agentDir });
const pool = await daos.poolConnect('tank');
const dfs = await dfsMount(await pool.contOpen(container, { mode: 'rw' }));

async function makeAll(calls: readonly FileCall[]): Promise<DoneCall[]> {
  const client = new FileClient(dfs);
  const done: DoneCall[] = [];
  for (const call of calls) {
    const calledNs = String(process.hrtime.bigint());
    const result = await client.make(call).then(
      (answer) => ({ answer, failure: undefined }),
      (error: unknown) => ({ answer: undefined, failure: failureOf(error) }),
    );
    done.push({ call, calledNs, returnedNs: String(process.hrtime.bigint()), ...result });
  }
  return done;
}

process.on('message', (calls: readonly FileCall[]) => {
  void makeAll(calls).then((done) => process.send?.(done));
});
process.on('disconnect', () => process.exit());
process.send?.('ready');
