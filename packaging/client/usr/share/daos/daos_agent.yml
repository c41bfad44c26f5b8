# Sample configuration of daos_agent. Copy it to /etc/daos/daos_agent.yml.

access_points: [storage1, storage2, storage3]     # the hosts that replicate the management service

# Exports client metrics to Prometheus.
# telemetry_port: 9192
# telemetry_enabled: true

# Disables authentication. It must match the servers' setting.
# transport_config: {allow_insecure: true}
