// Jest ends a test that waits for too long, but not one that never gives its thread back, nor a process that something left open keeps
// alive. Each process of jest says in a file what it does and until when; the process that started jest reads them.
// Time in which a test waits for a processor does not count: whether it hangs has nothing to do with how busy the machine is.
import { existsSync, mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';

import { ProcessorWait } from './processor_wait.mjs';

const FOLDER_VARIABLE = 'DAOS_TEST_WATCH';
const LOOK_MS = 1000;
/** Most tests are over before anybody has to look at their threads. */
const WAIT_COUNTED_AFTER_MS = 20_000;
/** Jest itself ends a test at its limit: this much later it has failed to. Also for going from a file to the next, and for ending. */
const GRACE_MS = Number(process.env.DAOS_TEST_GRACE_MS ?? 2 * 60_000);
/** For loading a test file. */
const LOAD_MS = 5 * 60_000;

/** What a process of jest does, as it says itself. */
export class RunningTest {
  #file;
  #beganMs = 0;
  #path = process.env[FOLDER_VARIABLE] && join(process.env[FOLDER_VARIABLE], String(process.pid));

  constructor(file) {
    this.#file = relative(process.cwd(), file);
    this.begin('its beginning', LOAD_MS);
  }

  begin(what, limitMs) {
    this.#say({ failure: `${this.#file}: ${what} does not end` }, limitMs);
  }

  end() {
    this.#say({ failure: `something that ${this.#file} left open keeps jest from ending`, isIdle: true }, 0);
  }

  /** How long what it does now has waited for a processor. */
  get waitedMs() {
    const told = this.#path && existsSync(`${this.#path}.waited`) && JSON.parse(readFileSync(`${this.#path}.waited`, 'utf8'));
    return told?.beganMs === this.#beganMs ? told.waitedMs : 0;
  }

  #say(what, limitMs) {
    const beganMs = (this.#beganMs = Date.now());
    if (this.#path) writeWhole(this.#path, { ...what, beganMs, untilMs: beganMs + limitMs + GRACE_MS });
  }
}

function writeWhole(path, content) {
  writeFileSync(`${path}.new`, JSON.stringify(content));
  renameSync(`${path}.new`, path);
}

/** Looks after a jest that is started with `env`. */
export class TestWatch {
  #folder = mkdtempSync(join(tmpdir(), 'daos-watch-'));
  #timer;
  /** By process: of what it does now. */
  #waits = new Map();
  env = { ...process.env, [FOLDER_VARIABLE]: this.#folder };

  /** Calls `onHang` once with a line that says what hangs. */
  start(onHang) {
    this.#timer = setInterval(() => {
      const failure = this.#hanging();
      if (failure === undefined) return;
      clearInterval(this.#timer);
      onHang(failure);
    }, LOOK_MS);
  }

  close() {
    clearInterval(this.#timer);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #hanging() {
    const all = readdirSync(this.#folder)
      .filter((name) => /^\d+$/.test(name))
      .map((pid) => ({ pid, ...JSON.parse(readFileSync(join(this.#folder, pid), 'utf8')) }))
      .map((said) => ({ ...said, untilMs: said.untilMs + this.#waitedMs(said) }));
    if (all.every(({ untilMs }) => Date.now() <= untilMs)) return undefined;
    const running = all.filter(({ pid }) => isRunning(pid));
    const busy = running.filter(({ isIdle }) => !isIdle);
    if (busy.length > 0) return busy.find(({ untilMs }) => Date.now() > untilMs)?.failure;
    // one without a file waits for the others, and for the next file
    const last = running.sort((a, b) => a.untilMs - b.untilMs).at(-1);
    return last && Date.now() > last.untilMs ? last.failure : undefined;
  }

  /** The process is told, too: jest has limits of its own. */
  #waitedMs({ pid, beganMs, isIdle }) {
    if (isIdle || Date.now() - beganMs < WAIT_COUNTED_AFTER_MS) return 0;
    if (this.#waits.get(pid)?.beganMs !== beganMs) this.#waits.set(pid, { beganMs, wait: new ProcessorWait() });
    const { wait } = this.#waits.get(pid);
    wait.look(treeOf(Number(pid)));
    writeWhole(join(this.#folder, `${pid}.waited`), { beganMs, waitedMs: wait.waitedMs });
    return wait.waitedMs;
  }
}

function isRunning(pid) {
  return processes().some((one) => one.pid === Number(pid));
}

/** Ends a process and all that it has started, at once. */
export function killTree(pid) {
  for (const one of treeOf(pid)) {
    try {
      process.kill(one, 'SIGKILL');
    } catch (error) {
      if (error.code !== 'ESRCH') throw error;
    }
  }
}

/** A process and all that it has started. */
function treeOf(pid) {
  const all = processes();
  const tree = [pid];
  for (const parent of tree) tree.push(...all.filter((one) => one.parent === parent).map((one) => one.pid));
  return tree;
}

/** Those that run; one that has ended and was not waited for does not. */
function processes() {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => {
      try {
        const [state, parent] = readFileSync(`/proc/${name}/stat`, 'latin1').split(') ').at(-1).split(' ');
        return state === 'Z' ? [] : [{ pid: Number(name), parent: Number(parent) }];
      } catch {
        return [];
      }
    });
}
