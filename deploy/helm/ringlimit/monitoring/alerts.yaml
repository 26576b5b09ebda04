# Alerts for Prometheus. One job scrapes the admin ports of one cluster, and has "ringlimit" in its name.
groups:
  - name: ringlimit
    rules:
      - alert: RinglimitAllDown
        expr: max by (job) (up{job=~".*ringlimit.*"}) == 0 or absent(up{job=~".*ringlimit.*"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node of the cluster {{ $labels.job }} can be scraped"
          runbook: "Gateways let all pass, or none, as they are set to. Read a node's log; exit code 78 means that a setting or file is wrong."
      - alert: RinglimitDown
        expr: up{job=~".*ringlimit.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          runbook: "Ask another node: ringlimit status. If this one is dead, the others have its counters."
      - alert: RinglimitTooFewNodes
        expr: max by (job) (ringlimit_members_owning) < min by (job) (ringlimit_members_expected > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Fewer nodes of {{ $labels.job }} serve than are expected"
          runbook: "ringlimit status says who is lost or waits, and for what. After scaling down, lower expect and restart the nodes."
      - alert: RinglimitSplit
        expr: min by (job) (ringlimit_members) < count by (job) (ringlimit_members)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Nodes of {{ $labels.job }} do not all see each other, and each part may give the whole of every limit"
          runbook: "Compare ringlimit members at several nodes. They need one secret, and ways to each other's ports 7702 (TCP) and 7703 (TCP, UDP)."
      - alert: RinglimitNoOwner
        expr: sum by (job) (rate(ringlimit_checks_total{source="fallback"}[2m])) / sum by (job) (rate(ringlimit_checks_total[2m])) > 0.01
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "on_failure answers over 1 % of the checks of {{ $labels.job }}"
          runbook: "ringlimit_forward_errors_total has the reasons. Look for a node that lacks processor time or memory, and for lost packets."
      - alert: RinglimitFenced
        expr: ringlimit_fenced == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} decides nothing"
          runbook: "It stood still, or hears no other node. Take its CPU limit away, and look at its network."
      - alert: RinglimitNoReplicas
        expr: ringlimit_partitions_unguarded > 0 and ringlimit_members_owning > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Counters of {{ $labels.instance }} would be lost with it"
          runbook: "GET /v1/ring at that node names the standbys that lack them. Look at the way to these, and at their memory."
      - alert: RinglimitMemoryNearlyFull
        expr: ringlimit_counter_bytes / ringlimit_counter_bytes_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The memory for counters is over 80 % full at {{ $labels.instance }}"
          runbook: "When it is full, on_failure answers for new clients. Raise memory or add nodes; ringlimit top shows an address that makes up keys."
      - alert: RinglimitDiskFailing
        expr: ringlimit_disk_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its counters to disk"
          runbook: "Its log has the error. Mend that before all nodes are stopped at once."
      - alert: RinglimitRulesDiffer
        expr: max by (job) (ringlimit_rules_version) > min by (job) (ringlimit_rules_version)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes of {{ $labels.job }} have different rules"
          runbook: "ringlimit members shows who is behind, and its log says why."
      - alert: RinglimitRuleFileNotApplied
        expr: ringlimit_rules_file{state!="applied"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The rule file of {{ $labels.instance }} is {{ $labels.state }}"
          runbook: "If broken, ringlimit rules validate names the line. If waiting, ringlimit members shows who has another file."
      - alert: RinglimitRegionLinkDown
        expr: min by (job, region) (ringlimit_region_link_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes of {{ $labels.job }} borrow nothing from the region {{ $labels.region }}"
          runbook: "This region keeps its own part of each global limit. ringlimit status names the nodes and the reason. Look at that region, at the way to its port 7705, and at the certificates."
      - alert: RinglimitRegionsDiffer
        expr: max by (job) (ringlimit_region_waiting) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Other regions lack the list of regions that {{ $labels.job }} has, and some of each global limit is missing"
          runbook: "ringlimit status names them. Give all regions the same list, or list one that is dead with gone: true."
      - alert: RinglimitSettlesLost
        expr: increase(ringlimit_settles_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has given up settles, and their costs may not be charged"
          runbook: "No owner answered them for a minute, so clients may have used more than their limits show. Look at ringlimit status, and at the ways from this node to the others' peer ports."
      - alert: RinglimitCertificateExpires
        expr: ringlimit_certificate_expiry_timestamp_seconds - time() < 7 * 86400 # less for certificates that are renewed daily
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} expires within a week"
          runbook: "Replace the file; no restart is needed. If it was replaced, the log says why it was not taken."
      - alert: RinglimitRuleRefusesMuch
        expr: sum by (job, rule) (rate(ringlimit_checks_total{verdict="denied"}[5m])) > 1 > 0.2 * sum by (job, rule) (rate(ringlimit_checks_total[5m]))
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.rule }} refuses over a fifth of its checks"
          runbook: "ringlimit top says whether that is one client or many, and ringlimit rules history whether the limit was changed."
      - alert: RinglimitRuleNearItsLimit
        expr: sum by (job, rule) (rate(ringlimit_near_limit_total[5m])) > 1 > 0.5 * sum by (job, rule) (rate(ringlimit_checks_total{verdict="allowed"}[5m]))
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "Most checks of {{ $labels.rule }} leave less than a fifth of the limit"
          runbook: "ringlimit top lists the clients, and says how many they are. Raise the limit, or tell them."
