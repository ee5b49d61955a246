apiVersion: v2
name: parley
description: A chat backend, as a standalone server or a cluster
type: application
version: 0.8.0-dev
appVersion: 0.8.0-dev
kubeVersion: ">=1.27.0-0"
home: https://github.com/parleychat/parley
sources:
  - https://github.com/parleychat/parley
