access_points: [127.0.0.1]
transport_config: {allow_insecure: true}
