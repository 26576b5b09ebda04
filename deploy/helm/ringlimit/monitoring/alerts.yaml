# Alerts for Prometheus. One job scrapes one cluster. A job for servers has "ringlimit" in its name, and a service's job may have any name.
groups:
  - name: ringlimit
    rules:
      - alert: RinglimitAllDown
        # A job for servers need not exist if only services export the metrics. But it must not vanish.
        expr: >-
          max by (job) (up{job=~".*ringlimit.*"} or up and on (job) last_over_time(ringlimit_members[6h])) == 0
          or absent(up{job=~".*ringlimit.*"}) and on () (
          last_over_time(up{job=~".*ringlimit.*"}[6h])
          or absent(last_over_time(ringlimit_fallback_active[6h]) or on () last_over_time(ringlimit_client_last_error_timestamp_seconds[6h])
          or on () last_over_time(ringlimit_client_errors_total[6h])))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node of cluster {{ $labels.job }} can be scraped"
          runbook: "Gateways are failing open or closed, depending on their configuration. Read a node's log. Exit code 78 means that a setting or file is invalid."
      - alert: RinglimitDown
        expr: (up{job=~".*ringlimit.*"} or up and on (job, instance) last_over_time(ringlimit_members[6h])) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          runbook: "Run ringlimit status against another node. If this node is dead, the other nodes have its counters."
      - alert: RinglimitTooFewNodes
        expr: max by (job) (ringlimit_members_owning) < min by (job) (ringlimit_members_expected > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Fewer nodes than expected are serving in {{ $labels.job }}"
          runbook: "Run ringlimit status to see which nodes are lost or waiting, and why. After scaling down, lower the expect setting and restart the nodes."
      - alert: RinglimitNotServing
        expr: ringlimit_waiting == 1 or max by (job) (ringlimit_members_owning) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} {{ $labels.instance }} has started but is not serving"
          runbook: "Run ringlimit status to see what the node waits for. Start the missing nodes. If they will not return, run ringlimit begin."
      - alert: RinglimitNodeWarns
        expr: ringlimit_warnings > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} warns of a problem, such as a wrong setting"
          runbook: "Run ringlimit status to see the warning."
      - alert: RinglimitSplit
        # During a rollout, each node is scraped at another stage of it, so compare over a minute.
        # With rare scrapes, that minute may have no sample, and the latest sample counts.
        expr: >-
          min by (job) ((max_over_time(ringlimit_members[1m]) and ringlimit_members) or ringlimit_members)
          < min_over_time(count by (job) (ringlimit_members)[1m:15s])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has a network partition, and each side may allow the full limit"
          runbook: "Compare the output of ringlimit members on several nodes. All nodes need the same secret and access to each other's ports 7702 (TCP) and 7703 (TCP and UDP)."
      - alert: RinglimitInstancesApart
        expr: ringlimit_discovery_failing == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not find the other instances ({{ $labels.reason }}), so each may allow the full limit"
          runbook: "Read the instance's log, which names the likely cause. Check the name in RINGLIMIT_JOIN, that its Service is headless, and that ports 7702 (TCP) and 7703 (TCP and UDP) are open between the instances."
      - alert: RinglimitNoOwner
        # Only nodes count all their checks here. RinglimitServersUnreachable covers instances with RINGLIMIT_SERVERS.
        expr: >-
          sum by (job) (rate(ringlimit_checks_total{source="fallback"}[2m]) and on (job, instance) ringlimit_members)
          / sum by (job) (rate(ringlimit_checks_total[2m])) > 0.01
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "on_failure decides more than 1% of the checks in {{ $labels.job }}"
          runbook: "See ringlimit_forward_errors_total for the reasons. Look for packet loss and for a node that is short of CPU or memory."
      - alert: RinglimitServersUnreachable
        # It takes 1% of a service's checks, or half of an instance's.
        expr: >-
          sum by (job) (rate(ringlimit_remote_checks_total{result!="answered"}[2m]))
          / sum by (job) (rate(ringlimit_remote_checks_total[2m])) > 0.01
          or on (job) sum by (job, instance) (rate(ringlimit_remote_checks_total{result!="answered"}[2m]))
          / sum by (job, instance) (rate(ringlimit_remote_checks_total[2m])) > 0.5
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "The servers fail to decide checks of {{ $labels.job }} {{ $labels.instance }}, so its limits are not shared"
          runbook: "Read the service's log for the cause. If ringlimit_remote_checks_total has result=rejected, check the service's token and the servers' caller_limits setting. Otherwise check RINGLIMIT_SERVERS, the TLS settings and access to port 7701."
      - alert: RinglimitClientErrors
        # Node.js and Python services export the time with a few lines; see docs/monitoring.md. Each scrape may reach another worker.
        # A service may export a counter instead. If that jumps between the counts of several workers, only a new maximum is a failure.
        expr: >-
          group by (job) (
          max_over_time(ringlimit_client_last_error_timestamp_seconds[2m]) > time() - 120
          or rate(ringlimit_client_errors_total[2m]) > 0
          unless (resets(ringlimit_client_errors_total[2m]) > 0
          and max_over_time(ringlimit_client_errors_total[2m]) <= max_over_time(ringlimit_client_errors_total[10m] offset 2m)))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Calls of {{ $labels.job }} to ringlimit keep failing, so requests are allowed or denied without a check"
          runbook: "Read the service's log for the errors. Check the client's addresses, token and TLS settings, and access to the nodes' port 7700."
      - alert: RinglimitCallersRejected
        # As in ringlimit status, it takes more than two rejections a minute, and either ten or 1% of the checks.
        expr: >-
          60 * sum by (job) (rate(ringlimit_unauthorized_total[2m])) > 2
          unless 60 * sum by (job) (rate(ringlimit_unauthorized_total[2m])) < 10
          < 0.01 * 60 * sum by (job) (rate(ringlimit_checks_total[2m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} rejects the token or certificate of a caller, whose requests are not checked"
          runbook: "Find the gateway or service whose token has changed or is missing. It allows or denies every request, depending on its configuration. During a rotation, keep both tokens in token_file."
      - record: ringlimit:caller_mistakes:rate2m
        # Health checks cause unused_tls, and the clients of a correct gateway cause the other reasons of ringlimit_unidentified_total.
        expr: >-
          sum by (job, mistake) (rate(ringlimit_caller_mistakes_total{mistake!="unused_tls"}[2m]))
          or label_replace(sum by (job) (rate(ringlimit_unidentified_total{reason="shared_address"}[2m])), "mistake", "untrusted_proxy", "", "")
      - alert: RinglimitCallersMisconfigured
        expr: >-
          ringlimit:caller_mistakes:rate2m > 2 / 60
          unless ringlimit:caller_mistakes:rate2m < on (job) group_left ()
          0.01 * sum by (job) (rate(ringlimit_checks_total[2m]) or rate(ringlimit_remote_checks_total[2m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A caller or proxy of {{ $labels.job }} is misconfigured ({{ $labels.mistake }}), so limits do not apply as intended"
          runbook: "Run ringlimit status for advice. The log names the caller."
      - alert: RinglimitNoLimits
        expr: max by (job) (ringlimit_limits_configured) == 0 unless on (job) ringlimit_caller_limit_checks_total
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has no limits, so it allows every request"
          runbook: "Give the nodes a rule file. If your services have limits in code, no such limit has been checked since the nodes started, so see whether the services use this cluster."
      - alert: RinglimitOverloaded
        expr: rate(ringlimit_overload_rejected_total[2m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is overloaded, and refuses requests that may be within their limits"
          runbook: "Run ringlimit top to look for a flooding client, and stop it in front of the gateway. Otherwise remove the node's CPU limit, or add CPUs or nodes."
      - alert: RinglimitFenced
        expr: ringlimit_fenced == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has stopped deciding checks"
          runbook: "The node stalled or cannot reach any other node. Remove its CPU limit and check its network."
      - alert: RinglimitSplitWait
        expr: max_over_time(ringlimit_split_wait_seconds[2m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lost several members at once, which may be a network partition"
          runbook: "Run ringlimit status to see the silent members. Repair the network before split_wait has passed. If the members are down, run ringlimit begin."
      - alert: RinglimitBrokenLink
        expr: ringlimit_broken_links > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a broken link ({{ $labels.kind }}) to a running member"
          runbook: "Run ringlimit status to see the link. Check firewalls, routes and the MTU between the two nodes."
      - alert: RinglimitNoReplicas
        expr: ringlimit_partitions_unguarded > 0 and ringlimit_members_owning > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Some counters on {{ $labels.instance }} have no replica"
          runbook: "These counters may be lost if the node or its zone fails. GET /v1/ring on the node shows which nodes should hold the replicas. Check that those nodes are reachable and have free memory."
      - alert: RinglimitHandoffStuck
        expr: >-
          ringlimit_partitions_acquiring > 0 and ringlimit_partitions_acquiring offset 2m > 0
          unless on (job, instance) rate(ringlimit_handoff_partitions_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not receive the counters that it should own"
          runbook: "Read the node's log to see which members do not answer. Check that the node can reach their peer ports."
      - alert: RinglimitRingsDiffer
        # Mismatches are normal while counters move, and just before and after.
        expr: >-
          sum by (job) (rate(ringlimit_ring_mismatches_total[2m])) > 0 and sum by (job) (rate(ringlimit_ring_mismatches_total[2m] offset 2m)) > 0
          unless on (job) rate(ringlimit_handoff_partitions_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes of {{ $labels.job }} disagree about which node owns which counters"
          runbook: "Run ringlimit status to find the node whose ring differs. Check that the nodes can reach each other's gossip and peer ports."
      - record: ringlimit:zone_owners
        expr: max by (job, member_zone) (ringlimit_zone_members)
      - alert: RinglimitZonesUneven
        expr: >-
          group by (job) (ringlimit:zone_owners{member_zone=""}) and count by (job) (ringlimit:zone_owners) > 1
          or 3 * max by (job) (ringlimit:zone_owners) > 2 * sum by (job) (ringlimit:zone_owners) and count by (job) (ringlimit:zone_owners) == 2
          or 2 * max by (job) (ringlimit:zone_owners) > sum by (job) (ringlimit:zone_owners) and count by (job) (ringlimit:zone_owners) > 2
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Some nodes of {{ $labels.job }} have no zone, or one zone has too many of the nodes"
          runbook: "Run ringlimit status to see the zones. Set the zone on every node, and run about the same number of nodes in each zone."
      - alert: RinglimitMemoryNearlyFull
        expr: ringlimit_counter_bytes / ringlimit_counter_bytes_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Counter memory is over 80% full on {{ $labels.instance }}"
          runbook: "When it is full, on_failure decides for new clients. Raise the memory setting on all nodes, or add nodes; up to three nodes hold no more counters than one. Run ringlimit top to look for an IP address that rotates keys."
      - alert: RinglimitDiskFailing
        expr: ringlimit_disk_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its counters to disk"
          runbook: "See the node's log for the error. Fix it before you stop all nodes at once."
      - alert: RinglimitRulesDiffer
        # Nodes are scraped at different times, so their versions always differ while a script adds bans.
        expr: max by (job) (ringlimit_rules_version offset 2m) > min by (job) (ringlimit_rules_version)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes of {{ $labels.job }} have different rules"
          runbook: "Run ringlimit members to find the node with the older rules, then read that node's log."
      - alert: RinglimitRuleFileNotApplied
        expr: ringlimit_rules_file{state="broken"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The rule file of {{ $labels.instance }} is {{ $labels.state }}"
          runbook: "Run ringlimit status or read the node's log to find the error."
      - alert: RinglimitRuleFileWaiting
        expr: ringlimit_rules_file{state="waiting"} == 1
        for: 2h # more than your longest canary or rollout
        labels: {severity: warning}
        annotations:
          summary: "The changed rule file of {{ $labels.instance }} has not reached all nodes"
          runbook: "Run ringlimit members to find the nodes with a different file."
      - alert: RinglimitRegionLinkDown
        expr: min by (job, region) (ringlimit_region_link_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes of {{ $labels.job }} cannot borrow quota from region {{ $labels.region }}"
          runbook: "This region keeps its own share of each global limit. Run ringlimit status to see the affected nodes and the reason. Check the other region's nodes, access to its port 7705, and the certificates."
      - alert: RinglimitRegionsDiffer
        expr: max by (job) (ringlimit_region_waiting) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The region list of {{ $labels.job }} has not reached all regions, so part of each global limit is unavailable"
          runbook: "Run ringlimit status to see which regions lack the list. Give all regions the same list, or mark a dead region with gone: true."
      - alert: RinglimitRegionLimitsDiffer
        expr: max by (job, region) (ringlimit_region_limits_differ) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} and region {{ $labels.region }} define a global limit differently, so they cannot share it"
          runbook: "Run ringlimit status to see the limit. Give both regions the same rule."
      - alert: RinglimitSettlesLost
        expr: increase(ringlimit_settles_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not settle some holds, so their cost may not have been counted"
          runbook: "No owner answered for a minute, so clients may have used more than their counters show. Run ringlimit status, and check that this node can reach the other nodes' peer ports."
      - alert: RinglimitFileRejected
        expr: increase(ringlimit_file_refused_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has rejected its changed {{ $labels.file }}, and keeps the previous contents"
          runbook: "See the node's log for the error. Fix the file before the node restarts."
      - alert: RinglimitLogDropped
        expr: rate(ringlimit_log_dropped_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps dropping log lines"
          runbook: "Check the program that collects the node's log, and the disk that it writes to."
      - alert: RinglimitCertificateExpires
        expr: ringlimit_certificate_expiry_timestamp_seconds - time() < 7 * 86400 # less for certificates that are renewed daily
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} expires within a week"
          runbook: "Replace the file; no restart is needed. If you already replaced it, see the node's log for why it was rejected."
      - record: ringlimit:job_checks:rate5m
        # Each limit in code appears as a rule, under the name that ringlimit top shows.
        expr: >-
          sum by (job, rule, verdict) (rate(ringlimit_checks_total{rule!="(caller)/*"}[5m]))
          or sum by (job, rule, verdict) (label_replace(rate(ringlimit_caller_limit_checks_total[5m]), "rule", "(caller)/$1", "limit", "(.*)"))
      - record: ringlimit:jobs_without_nodes
        # These jobs scrape services that use RINGLIMIT_SERVERS.
        expr: group by (job) (ringlimit_fallback_active) unless group by (job) (ringlimit_members)
      - record: ringlimit:cluster_checks:rate5m
        # Such a service counts only the checks that no server has decided, such as the denials that it repeats. No label
        # names its cluster, so its checks are added to each cluster that is giving the same verdict under the same name.
        expr: >-
          (ringlimit:job_checks:rate5m > 0 unless on (job) ringlimit:jobs_without_nodes)
          + on (rule, verdict) group_left () sum by (rule, verdict) (ringlimit:job_checks:rate5m and on (job) ringlimit:jobs_without_nodes)
          or (ringlimit:job_checks:rate5m unless on (job) ringlimit:jobs_without_nodes)
      - alert: RinglimitRuleRefusesMuch
        # A flood or a used-up quota adds denials. A limit that has become too low also allows less than before.
        # A dry run allows what it would deny, so enforcing it counts as allowing less.
        expr: >-
          sum by (job, rule) (ringlimit:cluster_checks:rate5m{verdict="denied",rule!="/blocked"}) > 1
          > 0.2 * sum by (job, rule) (ringlimit:cluster_checks:rate5m)
          unless sum by (job, rule) (ringlimit:cluster_checks:rate5m{verdict!="denied"})
          >= 0.8 * sum by (job, rule) (ringlimit:cluster_checks:rate5m{verdict!="denied"} offset 30m)
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.rule }} denies more than 20% of its checks, and is new or allows less than half an hour ago"
          runbook: "Run ringlimit top to see whether one client or many are denied. Run ringlimit rules history to see whether a rule changed. A name that starts with (caller)/ is a limit in code, so look at the service's latest deploy. ringlimit raise can raise that limit until you deploy a fix."
      - alert: RinglimitRuleNearItsLimit
        # A flooding client is always near its limit, but is denied more often than it is allowed.
        expr: >-
          sum by (job, rule) (rate(ringlimit_near_limit_total[5m])) > 1
          > 0.5 * sum by (job, rule) (rate(ringlimit_checks_total{verdict="allowed"}[5m]))
          unless sum by (job, rule) (rate(ringlimit_checks_total{verdict=~"denied|shadow_denied"}[5m]))
          > sum by (job, rule) (rate(ringlimit_near_limit_total[5m]))
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "Most checks of {{ $labels.rule }} leave less than 20% of the limit"
          runbook: "Run ringlimit top to see which clients are near the limit. Raise the limit or notify those clients."
