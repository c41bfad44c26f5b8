import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';

interface Message {
  readonly return?: unknown;
  readonly error?: { readonly desc: string };
  readonly event?: string;
  readonly data?: { readonly device?: string };
}

/** A client of QEMU's machine protocol, QMP, for one command at a time. */
export class Monitor {
  private readonly lines: AsyncIterator<string>;

  private constructor(private readonly channel: Duplex) {
    this.lines = createInterface({ input: channel })[Symbol.asyncIterator]();
  }

  static async open(channel: Duplex): Promise<Monitor> {
    const monitor = new Monitor(channel);
    await monitor.execute('qmp_capabilities');
    return monitor;
  }

  async execute(command: string, args: object = {}): Promise<void> {
    this.channel.write(`${JSON.stringify({ execute: command, arguments: args })}\n`);
    const { error } = await this.next((message) => 'return' in message || 'error' in message);
    if (error) throw new Error(`QEMU refuses ${command}: ${error.desc}`);
  }

  /** Resolves when the guest has released the device. */
  async deleteDevice(id: string): Promise<void> {
    await this.execute('device_del', { id });
    await this.next(({ event, data }) => event === 'DEVICE_DELETED' && data?.device === id);
  }

  private async next(isWanted: (message: Message) => boolean): Promise<Message> {
    for (;;) {
      const line = await this.lines.next();
      if (line.done) throw new Error('QEMU has ended');
      const message = JSON.parse(line.value) as Message;
      if (isWanted(message)) return message;
    }
  }
}
