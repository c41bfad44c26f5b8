# Sample configuration of dmg. Copy it to /etc/daos/daos_control.yml.

hostlist: ['storage[1-3]']

# Disables authentication. It must match the servers' setting.
# transport_config: {allow_insecure: true}
