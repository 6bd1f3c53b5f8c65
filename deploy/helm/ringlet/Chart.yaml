apiVersion: v2
name: ringlet
description: Ringlet, a replicated Redis-compatible data store, behind one URL
version: 0.10.0
appVersion: 0.10.0
