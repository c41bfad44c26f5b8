# Sample configuration of daos_server. Copy it to /etc/daos/daos_server.yml on every server.

name: daos_server
# An odd number of hosts that replicate the management service. The first one creates the system database.
mgmt_svc_replicas: [storage1, storage2, storage3]
port: 10001
provider: ofi+tcp
control_log_file: /var/log/daos/daos_server.log

engines:
  - targets: 8                    # one I/O thread each; leave two CPU cores free
    nr_xs_helpers: 0              # optional threads that verify the checksums of large values
    fabric_iface: eth0            # must be reachable from the other servers and from clients
    fabric_iface_port: 31416      # first port; the engine uses two, plus one per target
    log_file: /var/log/daos/daos_engine.0.log
    storage:
      # Sizes are in GiB. Put the metadata tier (scm) on a fast disk, with about 6% of the size of the data tier.
      - {class: file, scm_mount: /var/lib/daos_server/scm, scm_size: 32}
      - {class: file, bdev_list: [/var/lib/daos_server/nvme], bdev_size: 512}

# By default, the certificates from "daos_server cert generate" must be in /etc/daos/certs. This disables authentication:
# transport_config: {allow_insecure: true}
