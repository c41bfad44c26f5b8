# The image's single-node system. It listens on loopback only, so it needs no certificates.
mgmt_svc_replicas: [127.0.0.1]
transport_config: {allow_insecure: true}
provider: ofi+tcp
fault_path: /single-node          # the host name changes with each container
engines:
  - targets: 2
    fabric_iface: lo
    fabric_iface_port: 31416
    storage:
      # Sizes are in GiB. The format needs this much free space on the volume.
      - {class: file, scm_mount: /var/lib/daos/metadata, scm_size: 1}
      - {class: file, bdev_list: [/var/lib/daos/data], bdev_size: 8}
