apiVersion: v2
name: kvorum
description: A fault-tolerant distributed key-value store, with the operator that runs it
type: application
# The chart version. Increase it with every change of the chart.
version: 0.4.0
# The Kvorum version, which is also the default image tag.
appVersion: 0.4.0
# The CRDs use CEL validation rules, including the quantity library.
kubeVersion: '>=1.29.0-0'
keywords: [database, key-value, store, operator, replication]
