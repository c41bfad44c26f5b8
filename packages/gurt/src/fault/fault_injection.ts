import { GurtError } from '../error.js';
import { FailGroup, failGroupOf, failIdOf, FailMode } from './fail_id.js';
import { FaultAttribute, type FaultAttributeOptions } from './fault_attribute.js';
import { loadFaultConfig, type FaultConfig } from './fault_config.js';

const NEVER: Omit<FaultAttributeOptions, 'id'> = { probabilityX: 0, probabilityY: 0 };

/**
 * Makes chosen places of this thread's code fail. There are two ways to choose:
 *
 * - a configuration (D_FI_CONFIG, or `configure`) gives attributes by id, which `shouldFail(id)` obeys while fault
 *   injection is enabled;
 * - a fail location, set at run time, names one id and how often it fails, which `check(id)` obeys. `check` falls
 *   back to the configuration's attribute of that id.
 *
 * Life: nothing configured (every question costs one test of a boolean) -> configured, which enables it ->
 * disabled and enabled again at will -> reset.
 */
export class FaultInjection {
  /** An argument for the place that a fail location makes fail. Its meaning is the place's. */
  failValue = 0;
  /** How often a fail location with `FailMode.SOME` fires. Takes effect when the location is set. */
  failNum = 0;
  private readonly attributes = new Map<number, FaultAttribute>();
  private readonly groups = new Map<number, FaultAttribute>();
  private configured = false;
  private enabled = false;
  private threadEnabled = true;
  private seed = 0;
  private location = 0;
  /** False when nothing can fail: the only thing that is looked at then. */
  private active = false;

  /** True while attributes of the configuration may fire in this thread. */
  get isEnabled(): boolean {
    return this.enabled && this.threadEnabled;
  }

  /** True when attributes came from a configuration; without one they cannot be enabled. */
  get isConfigured(): boolean {
    return this.configured;
  }

  get failLoc(): number {
    return this.location;
  }

  /** Takes over a configuration in place of the one before, and enables fault injection. */
  configure(config: FaultConfig): void {
    this.attributes.clear();
    this.seed = config.seed;
    this.configured = true;
    this.enabled = true;
    this.threadEnabled = config.threadDefault;
    for (const attribute of config.attributes) this.setAttribute(attribute);
    this.refresh();
  }

  /** Reads the file that D_FI_CONFIG names, if it names one. Throws `GurtError` that names file, line and key. */
  configureFromEnvironment(env: NodeJS.ProcessEnv = process.env): void {
    const path = env['D_FI_CONFIG'];
    if (path) this.configure(loadFaultConfig(path));
  }

  /** Adds an attribute, or begins anew with the one of that id. */
  setAttribute(options: FaultAttributeOptions): FaultAttribute {
    const attribute = new FaultAttribute(options, this.seed);
    this.attributes.set(options.id, attribute);
    return attribute;
  }

  lookup(id: number): FaultAttribute | undefined {
    return this.attributes.get(id);
  }

  /** Throws NOSYS when nothing was configured. */
  enable(): void {
    this.requireConfiguration();
    this.enabled = true;
    this.refresh();
  }

  /** Throws NOSYS when nothing was configured. */
  disable(): void {
    this.requireConfiguration();
    this.enabled = false;
    this.refresh();
  }

  /** Lets attributes fire in this thread, or not; the configuration's `thread_default` is where it begins. */
  enableThread(enabled: boolean): void {
    this.threadEnabled = enabled;
    this.refresh();
  }

  /** True when the place `id` is to fail now. */
  shouldFail(id: number): boolean {
    return this.active && this.isEnabled && this.attributes.get(id)?.shouldFail() === true;
  }

  /**
   * Chooses the place that fails by `check`: a `FailId` with a `FailMode`. A location without a mode keeps what is left
   * of the mode that its group had; 0 makes nothing fail any more. Throws INVAL.
   */
  setFailLoc(failLoc: number): void {
    if (!Number.isSafeInteger(failLoc) || failLoc < 0) throw new GurtError('INVAL', `invalid fail location ${failLoc}`);
    const group = failLoc === 0 ? FailGroup.UNIT_TEST : failGroupOf(failLoc);
    const rule = failLoc === 0 ? NEVER : ruleOf(failLoc, this.failNum);
    if (rule) this.groups.set(group, new FaultAttribute({ id: group, ...rule }, this.seed));
    this.location = failLoc;
    this.refresh();
  }

  /** True when the place `failId` (with its group) is to fail now. */
  check(failId: number): boolean {
    return this.active && this.attributeFor(failId)?.shouldFail() === true;
  }

  /** Back to where nothing is configured. */
  reset(): void {
    this.attributes.clear();
    this.groups.clear();
    this.configured = false;
    this.enabled = false;
    this.threadEnabled = true;
    this.location = 0;
    this.failValue = 0;
    this.failNum = 0;
    this.refresh();
  }

  private attributeFor(failId: number): FaultAttribute | undefined {
    if (this.location !== 0 && failIdOf(this.location) === failIdOf(failId)) return this.groups.get(failGroupOf(failId));
    return this.isEnabled ? this.attributes.get(failIdOf(failId)) : undefined;
  }

  private requireConfiguration(): void {
    if (!this.configured) throw new GurtError('NOSYS', 'fault injection is not configured; set D_FI_CONFIG');
  }

  private refresh(): void {
    this.active = this.isEnabled || this.location !== 0;
  }
}

function ruleOf(failLoc: number, failNum: number): Omit<FaultAttributeOptions, 'id'> | undefined {
  if (failLoc & FailMode.ONCE) return { maxFaults: 1 };
  if (failLoc & FailMode.SOME) return { maxFaults: failNum };
  return failLoc & FailMode.ALWAYS ? {} : undefined;
}

/** The faults of this thread. */
export const faults = new FaultInjection();
