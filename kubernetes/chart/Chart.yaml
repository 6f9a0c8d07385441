apiVersion: v2
name: orrery
description: OrreryDB, a distributed SQL database that is compatible with PostgreSQL
version: 0.1.0
appVersion: 0.1.0
