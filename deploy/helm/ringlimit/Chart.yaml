apiVersion: v2
name: ringlimit
description: A rate limiter that needs no Redis
# deploy/release sets both.
version: 0.0.0
appVersion: latest
