import { spawn } from 'node:child_process';
import { once } from 'node:events';

import { identifyProcess, processState, type ProcessIdentity } from '../process_identity.js';
import { until } from './until.js';

/** System call that ends one thread, by machine. */
const SYS_EXIT: Partial<Record<NodeJS.Architecture, number>> = { x64: 60, arm64: 93 };

/** Locks the given folders, then ends its first thread; the second one ends with stdin. */
const PROGRAM = `
import ctypes, fcntl, os, sys, threading
for path in sys.argv[2:]:
    fcntl.flock(os.open(path, os.O_RDONLY), fcntl.LOCK_EX)
def rest():
    sys.stdin.read()
    os._exit(0)
threading.Thread(target=rest).start()
print('ending', flush=True)
ctypes.CDLL(None).syscall(int(sys.argv[1]), 0)
`;

/** A process that is on its way out, as one that was killed while its disk is busy, until it is let go. */
export interface EndingProcess {
  readonly identity: ProcessIdentity;
  /** Resolves when it has ended. */
  letGo(): Promise<void>;
}

/** Starts one that has locks on the given files or folders. Needs python3, as node-gyp does. */
export async function startEndingProcess(...locked: string[]): Promise<EndingProcess> {
  const number = SYS_EXIT[process.arch];
  if (number === undefined) throw new Error(`how a thread ends on ${process.arch} is not known here`);
  const child = spawn('python3', ['-c', PROGRAM, String(number), ...locked], { stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  await Promise.race([once(child.stdout, 'data'), exited]);
  const identity = identifyProcess(child.pid ?? 0);
  if (!identity) throw new Error('the process ended at once');
  // it has said so, and does it next
  await until(() => processState(identity) !== 'running', 1);
  return {
    identity,
    letGo: async () => {
      child.stdin.end();
      await exited;
    },
  };
}
