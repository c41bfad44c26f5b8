import type { EcSystem } from '../ec/ec_system.js';

/** The clocks by which leases run out. They stand still while a test holds them, however busy the machine is. */
export class HeldTime {
  private readonly realMs = performance.now.bind(performance);
  private heldAtMs: number | undefined;
  private lostMs = 0;
  private wallAheadMs = Date.now() - performance.now();

  rule({ targets }: EcSystem): void {
    const nowMs = () => (this.heldAtMs ?? this.realMs()) - this.lostMs;
    Object.defineProperty(performance, 'now', { value: nowMs, configurable: true });
    targets.wallMs = () => Math.floor(nowMs() + this.wallAheadMs);
  }

  resign(): void {
    Reflect.deleteProperty(performance, 'now');
  }

  hold(): void {
    this.heldAtMs = this.realMs();
  }

  goOn(): void {
    if (this.heldAtMs !== undefined) this.lostMs += this.realMs() - this.heldAtMs;
    this.heldAtMs = undefined;
  }

  /** While they are held. */
  pass(ms: number): void {
    this.lostMs -= ms;
  }

  passEpochs(ms: number): void {
    this.wallAheadMs += ms;
  }
}
