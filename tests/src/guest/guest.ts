import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';

import type { Ssd } from './devices.js';
import { Monitor } from './monitor.js';
import type { SystemFiles } from './system_files.js';

const [SHELL_FD, MONITOR_FD] = [3, 4];
const KERNEL_OPTIONS = 'console=ttyS0 quiet panic=-1 mitigations=off norandmaps';
/**
 * With `-icount`, the clock of a busy guest advances by a nanosecond per instruction. So its programs keep their default timeouts, however slow
 * the emulation and however loaded the host.
 */
const PROCESSOR = ['-accel', 'tcg,tb-size=1024', '-icount', 'shift=0', '-cpu', 'Nehalem,+rdrand'];

export interface GuestOptions {
  readonly system: SystemFiles;
  /** The file that receives the guest's /dev/console. */
  readonly console: string;
  readonly devices: readonly { readonly qemuArguments: readonly string[] }[];
}

export interface ScriptResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** One boot of a virtual machine under QEMU's software emulation. It has no network device, and cannot change the host's files. */
export class Guest {
  private constructor(
    private readonly qemu: ChildProcess,
    private readonly shell: Duplex,
    private readonly replies: AsyncIterator<string>,
    private readonly monitor: Monitor,
    private readonly consolePath: string,
  ) {}

  static async boot(options: GuestOptions): Promise<Guest> {
    const qemu = spawn('setpriv', ['--pdeathsig', 'KILL', 'qemu-system-x86_64', ...qemuArguments(options)], {
      stdio: ['ignore', 'ignore', 'inherit', 'pipe', 'pipe'],
    });
    const [shell, monitor] = [qemu.stdio[SHELL_FD], qemu.stdio[MONITOR_FD]] as [Duplex, Duplex];
    const replies = createInterface({ input: shell })[Symbol.asyncIterator]();
    if ((await replies.next()).done) {
      throw new Error(`the guest has not booted: ${existsSync(options.console) ? readFileSync(options.console, 'utf8') : 'QEMU failed'}`);
    }
    return new Guest(qemu, shell, replies, await Monitor.open(monitor), options.console);
  }

  /** All that this boot has written to /dev/console. */
  get console(): string {
    return readFileSync(this.consolePath, 'utf8').replaceAll('\r', '');
  }

  /** Runs a script with `sh -e` as root. Scripts run one after the other. */
  async attempt(script: string): Promise<ScriptResult> {
    this.shell.write(`${Buffer.from(script).toString('base64')}\n`);
    const reply = await this.replies.next();
    if (reply.done) throw new Error(`the guest has stopped during: ${script}`);
    const [code, stdout = '', stderr = ''] = reply.value.split(' ');
    return { code: Number(code), stdout: decode(stdout), stderr: decode(stderr) };
  }

  /** Returns the output of a script that has to succeed. */
  async run(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(script);
    if (code !== 0) throw new Error(`status ${code} in the guest: ${script}\n${stderr}${stdout}`);
    return stdout;
  }

  async write(path: string, text: string): Promise<void> {
    await this.run(`echo ${Buffer.from(text).toString('base64')} | base64 -d > ${path}; sync ${path}`);
  }

  /** `bits` is the field Critical Warning of the SMART log. */
  setCriticalWarning(ssd: Ssd, bits: number): Promise<void> {
    return this.monitor.execute('qom-set', { path: `/machine/peripheral/${ssd.serial}`, property: 'smart_critical_warning', value: bits });
  }

  unplug(ssd: Ssd): Promise<void> {
    return this.monitor.deleteDevice(ssd.serial);
  }

  async plug(ssd: Ssd): Promise<void> {
    await this.monitor.execute('blockdev-add', ssd.blockdev);
    await this.monitor.execute('device_add', ssd.device);
  }

  async cutPower(): Promise<void> {
    if (this.qemu.kill('SIGKILL')) await once(this.qemu, 'exit');
  }
}

const decode = (base64: string): string => Buffer.from(base64, 'base64').toString();

function qemuArguments({ system, console, devices }: GuestOptions): string[] {
  return [
    ['-nodefaults', '-no-user-config', '-no-reboot', '-display', 'none', '-nic', 'none'],
    ['-machine', 'q35,nvdimm=on', '-m', '4G,slots=4,maxmem=32G', ...PROCESSOR],
    ['-kernel', system.kernel, '-initrd', system.initramfs, '-append', KERNEL_OPTIONS, '-serial', `file:${console}`],
    ['-drive', `file=${system.disk},format=raw,if=virtio,cache=unsafe`],
    ['-virtfs', 'local,path=/usr,mount_tag=usr,security_model=none,readonly=on,multidevs=remap'],
    ['-chardev', `socket,id=shell,fd=${SHELL_FD}`, '-device', 'virtio-serial', '-device', 'virtserialport,chardev=shell'],
    ['-chardev', `socket,id=monitor,fd=${MONITOR_FD}`, '-mon', 'monitor,mode=control'],
    ...devices.map((device) => device.qemuArguments),
  ].flat();
}
