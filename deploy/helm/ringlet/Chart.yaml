apiVersion: v2
name: ringlet
description: Ringlet, a replicated Redis-compatible data store, behind one URL
version: 0.9.0
appVersion: 0.9.0
