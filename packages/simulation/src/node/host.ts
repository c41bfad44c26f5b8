import type { SimProcess } from '../process.js';
import { SimFileSystem } from './file_system.js';
import type { SimInternet, TcpStack } from './net.js';
import type { SimProgram } from './program.js';
import { SimThread } from './thread.js';

const PIDS_PER_INCARNATION = 1000;

export interface HostOptions {
  readonly program: SimProgram;
  readonly internet: SimInternet;
  readonly env: Readonly<Record<string, string>>;
  /** Receives what the program writes to its standard output and error. */
  readonly print: (text: string) => void;
  /** A module that the scenario supplies; undefined leaves the name to the simulator. */
  readonly module: (name: string, thread: SimThread) => unknown;
  /** The program has ended its own process, which stays down until `SimProcess.release`. */
  readonly onExit: () => void;
}

/** One incarnation of a simulated process as a Node.js program sees it. Its address is its name. Create it in the `Boot` function. */
export class SimHost {
  readonly pid: number;
  readonly files: SimFileSystem;
  readonly tcp: TcpStack;
  readonly main: SimThread;

  constructor(
    readonly process: SimProcess<never>,
    readonly options: HostOptions,
  ) {
    this.files = new SimFileSystem(process.disk, () => options.program.current.enter, process.mounts);
    this.pid = PIDS_PER_INCARNATION * process.incarnation + process.id;
    this.tcp = options.internet.attach(process);
    process.onEnd = (isPowerLoss) => this.tcp.end(isPowerLoss);
    this.main = new SimThread(this);
  }

  /** Running code cannot be stopped, so the process ends with the next event. */
  exitSoon(): void {
    this.process.clock.setTimer(0, () => {
      this.process.kill();
      this.options.onExit();
    });
  }
}
