// The fields of Kubernetes objects that the tests read.

export interface KubeObject {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace: string };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: {
    readonly serviceName?: string;
    readonly template?: { readonly spec: PodSpec };
    readonly volumeClaimTemplates?: readonly { readonly metadata: { readonly name: string } }[];
  };
}

export interface PodSpec {
  readonly hostPID?: boolean;
  readonly shareProcessNamespace?: boolean;
  readonly securityContext: { readonly runAsUser: number; readonly runAsGroup: number; readonly fsGroup: number };
  readonly initContainers?: readonly ContainerSpec[];
  readonly containers: readonly ContainerSpec[];
  readonly volumes: readonly VolumeSpec[];
}

export interface ContainerSpec {
  readonly name: string;
  readonly command: readonly string[];
  /** Makes an init container a sidecar. */
  readonly restartPolicy?: 'Always';
  /** An entry without a value is the pod's name. */
  readonly env?: readonly { readonly name: string; readonly value?: string }[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly resources: { readonly limits?: { readonly cpu?: string; readonly memory?: string } };
  readonly securityContext: {
    readonly runAsUser?: number;
    readonly readOnlyRootFilesystem: boolean;
    readonly capabilities: { readonly add?: readonly string[] };
  };
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string; readonly readOnly?: boolean }[];
}

export interface Probe {
  readonly exec?: { readonly command: readonly string[] };
  readonly httpGet?: { readonly path: string; readonly port: string };
}

export interface VolumeSpec {
  readonly name: string;
  readonly hostPath?: { readonly path: string };
  readonly projected?: { readonly defaultMode: number; readonly sources: readonly Projection[] };
}

export interface Projection {
  readonly configMap?: { readonly name: string };
  readonly secret?: { readonly name: string; readonly items?: readonly { readonly key: string; readonly path: string }[] };
}

/** The first object of a kind whose name begins with `prefix`. */
export function findObject(objects: readonly KubeObject[], kind: string, prefix: string): KubeObject {
  const found = objects.find((object) => object.kind === kind && object.metadata.name.startsWith(prefix));
  if (!found) throw new Error(`there is no ${kind} ${prefix}`);
  return found;
}

export function quantity(text: string): number {
  const units: Record<string, number> = { '': 1, m: 0.001, Mi: 2 ** 20, Gi: 2 ** 30 };
  return Number.parseFloat(text) * (units[text.replace(/^[\d.]+/, '')] ?? NaN);
}
