apiVersion: v2
name: daos
description: Distributed Asynchronous Object Storage, with an S3 gateway and a web console
type: application
version: 0.8.0
appVersion: 0.8.0
# The gateway's agent is a sidecar container.
kubeVersion: '>=1.29.0-0'
