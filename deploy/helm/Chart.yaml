apiVersion: v2
name: quorlite
description: Replicated volumes for SQLite and other files. See quorlite help kubernetes.md.
type: application
version: 0.9.0
appVersion: 0.9.0
