import { EcSystem } from '../ec/ec_system.js';

/** The clocks by which leases run out. They stand still while a test holds them, however busy the machine is. */
class HeldTime {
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

/** For the tests of a `describe`: a system of four engines, and its clocks. These go on again after each test. */
export function withHeldTime(onStarted: (system: EcSystem) => void): HeldTime {
  const time = new HeldTime();
  let system: EcSystem;
  beforeAll(async () => {
    system = await EcSystem.start(4);
    time.rule(system);
    onStarted(system);
  });
  afterAll(async () => {
    time.resign();
    await system.stop();
  });
  afterEach(() => time.goOn());
  return time;
}
