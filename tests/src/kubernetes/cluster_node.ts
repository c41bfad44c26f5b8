import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { CgroupTree } from './cgroup_tree.js';
import { NODE_ADDRESS, type Sandbox } from './sandbox.js';

/** A kubelet sets these for the whole machine unless it finds them so. It finds private files in their place. */
const KERNEL_SETTINGS = {
  'vm/overcommit_memory': 1,
  'vm/panic_on_oom': 0,
  'kernel/panic': 10,
  'kernel/panic_on_oops': 1,
  'kernel/keys/root_maxkeys': 1_000_000,
  'kernel/keys/root_maxbytes': 25_000_000,
};
/** Lowering an OOM score needs CAP_SYS_RESOURCE, and would put the machine's other processes at a disadvantage. */
const CONTAINERD_CONFIG = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:test"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni = { bin_dir = "/usr/lib/cni", conf_dir = "/var/lib/config/cni" }
[plugins."io.containerd.internal.v1.opt"]
  path = "/var/lib/opt"
`;
const KUBELET_CONFIG = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: 'AlwaysAllow' },
  clusterDNS: [NODE_ADDRESS],
  clusterDomain: 'cluster.local',
  resolvConf: '',
  volumePluginDir: '/var/lib/volume-plugins',
  protectKernelDefaults: true,
  oomScoreAdj: 0,
  failSwapOn: false,
  // The disk is the machine's, and an image that was collected cannot be pulled again.
  evictionHard: { 'memory.available': '1Mi' },
  imageGCHighThresholdPercent: 100,
  localStorageCapacityIsolation: false,
};

/**
 * A node with containerd, a kubelet and kube-proxy. It has namespaces of its own within the sandbox, and sees its own directory as
 * `/var/lib` and `/var/log`, and its own cgroups as the root ones.
 */
export class ClusterNode {
  readonly name: string;
  readonly address: string;
  readonly podNetwork: string;
  /** The node's `/var`. */
  readonly directory: string;

  constructor(
    private readonly sandbox: Sandbox,
    index: number,
  ) {
    this.name = `node-${index}`;
    this.address = NODE_ADDRESS.replace(/\d+$/, `${10 + index}`);
    this.podNetwork = `10.80.${index}.0/24`;
    this.directory = join(sandbox.directory, this.name);
  }

  /** Returns before the node has registered. `images` are archives; `nodes` are all those whose pods it has to reach. */
  async start(cgroups: CgroupTree, images: readonly string[], nodes: readonly ClusterNode[]): Promise<void> {
    const { name, sandbox } = this;
    this.writeConfig();
    await sandbox.script(
      `ip netns add ${name}`,
      `ip link add ${name} type veth peer name eth0 netns ${name}`,
      `ip link set ${name} master pods up`,
      `ip -n ${name} address add ${this.address}/24 dev eth0`,
      `ip -n ${name} link set eth0 up`,
      `ip -n ${name} link set lo up`,
      `ip -n ${name} route add default via ${NODE_ADDRESS}`,
      ...nodes.filter((node) => node !== this).map((node) => `ip -n ${name} route add ${node.podNetwork} via ${node.address}`),
      `ip route add ${this.podNetwork} via ${this.address}`,
    );
    const enter = [...cgroups.directories.values()].map((directory) => `echo $$ > ${directory}/cgroup.procs`);
    const isolate = `exec nsenter --net=/run/netns/${name} unshare --cgroup --mount --uts --ipc --pid --fork --mount-proc bash -ec "$0"`;
    const boot = [...this.confine(cgroups), ...this.services(images)].join('\n');
    sandbox.background(['bash', '-ec', [...enter, isolate].join('\n'), boot], join(this.directory, 'log/boot.log'));
  }

  private confine(cgroups: CgroupTree): string[] {
    return [
      `hostname ${this.name}`,
      `mount --bind ${this.directory}/lib /var/lib`,
      `mount --bind ${this.directory}/log /var/log`,
      'mount -t tmpfs tmpfs /run',
      'umount --recursive /sys',
      'mount -t sysfs -o ro sysfs /sys',
      'mount -t tmpfs tmpfs /sys/fs/cgroup',
      ...[...cgroups.directories.keys()].map((names) => `mount --mkdir -t cgroup -o ${names} cgroup /sys/fs/cgroup/${names}`),
      ...['vm', 'kernel', 'fs'].map((group) => `mount --bind -o ro /proc/sys/${group} /proc/sys/${group}`),
      ...Object.entries(KERNEL_SETTINGS).map(
        ([path, value], index) => `echo ${value} > /run/sysctl-${index}; mount --bind /run/sysctl-${index} /proc/sys/${path}`,
      ),
      'mount --make-rshared /',
    ];
  }

  private services(images: readonly string[]): string[] {
    const identity = `--kubeconfig=$HOME/.kube/config --hostname-override=${this.name}`;
    // The size of the connection table is a setting of the whole machine.
    const proxy = '--conntrack-max-per-core=0 --oom-score-adj=0';
    return [
      'containerd --config /var/lib/config/containerd.toml &> /var/log/containerd.log &',
      'until ctr version &> /dev/null; do sleep 0.2; done',
      ...images.map((archive) => `ctr --namespace k8s.io images import ${archive}`),
      `kube-proxy ${identity} ${proxy} &> /var/log/proxy.log &`,
      `kubelet ${identity} --config=/var/lib/config/kubelet.json --node-ip=${this.address} &> /var/log/kubelet.log &`,
      'wait',
    ];
  }

  private writeConfig(): void {
    for (const path of ['lib/config/cni', 'log']) mkdirSync(join(this.directory, path), { recursive: true });
    const write = (path: string, text: string): void => writeFileSync(join(this.directory, 'lib/config', path), text);
    const ipam = { type: 'host-local', subnet: this.podNetwork, routes: [{ dst: '0.0.0.0/0' }] };
    write('cni/pods.conflist', JSON.stringify({ cniVersion: '0.4.0', name: 'pods', plugins: [{ type: 'ptp', ipam }] }));
    write('containerd.toml', CONTAINERD_CONFIG);
    write('kubelet.json', JSON.stringify(KUBELET_CONFIG));
  }
}
