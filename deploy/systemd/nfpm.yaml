# The deb and rpm packages; see ../release.
name: ringlimit
version: ${VERSION}
arch: ${ARCH}
section: net
maintainer: The ringlimit project
description: A rate limiter that needs no Redis
license: Apache-2.0
depends: [systemd]
rpm: {buildhost: localhost}
contents:
  - {src: "${PROGRAM}", dst: /usr/bin/ringlimit, expand: true}
  - {src: deploy/systemd/ringlimit.service, dst: /usr/lib/systemd/system/ringlimit.service}
  - {src: deploy/systemd/sysusers.conf, dst: /usr/lib/sysusers.d/ringlimit.conf}
  - {dst: /etc/ringlimit, type: dir}
  - {src: deploy/systemd/ringlimit.yaml, dst: /etc/ringlimit/ringlimit.yaml, type: config|noreplace}
  - {src: examples/rules.yaml, dst: /etc/ringlimit/rules.yaml, type: config|noreplace}
  - {src: docs, dst: /usr/share/doc/ringlimit, type: tree}
  - {src: LICENSE, dst: /usr/share/doc/ringlimit/copyright}
scripts:
  postinstall: deploy/systemd/postinstall
  preremove: deploy/systemd/preremove
  postremove: deploy/systemd/postremove
