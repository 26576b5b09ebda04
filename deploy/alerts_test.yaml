# promtool test rules deploy/alerts_test.yaml: each fault fires its alert, and no other.
rule_files: [helm/ringlimit/monitoring/alerts.yaml]
tests:
  - name: a restart is no alarm
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'up{job="ringlimit",instance="a"}', values: 1x9 0 1x20}
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 2x9 1 2x20}
      - {series: 'ringlimit_members{job="ringlimit",instance="b"}', values: 2x30}
      - {series: 'ringlimit_members_owning{job="ringlimit",instance="a"}', values: 2x9 1 2x20}
      - {series: 'ringlimit_members_expected{job="ringlimit",instance="a"}', values: 2x30}
      - {series: 'ringlimit_partitions_unguarded{job="ringlimit",instance="a"}', values: 0x9 512 9 0x20}
      - {series: 'ringlimit_rules_file{job="ringlimit",instance="a",state="applied"}', values: 1x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="owner"}', values: 0+1000x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="denied",source="owner"}', values: 0+100x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="fallback"}', values: 0x9 200x20}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: nor is a lone node that is hardly asked
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 1x30}
      - {series: 'ringlimit_members_owning{job="ringlimit",instance="a"}', values: 1x30}
      - {series: 'ringlimit_members_expected{job="ringlimit",instance="a"}', values: 0x30}
      - {series: 'ringlimit_partitions_unguarded{job="ringlimit",instance="a"}', values: 1024x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="denied",source="owner"}', values: 0+2x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: nor a region that restarts, or gets its list a little later
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_region_link_up{job="ringlimit",instance="a",region="us"}', values: 1x5 0x2 1x22}
      - {series: 'ringlimit_region_waiting{job="ringlimit",instance="a"}', values: 0x5 1x9 0x15}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: nor shares that are small once what leases admit is counted
    interval: 1m
    input_series:
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 1x30}
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="lease"}', values: 0+9000x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="forwarded"}', values: 0+100x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="denied",source="forwarded"}', values: 0+300x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="fallback"}', values: 0+20x30}
      - {series: 'ringlimit_near_limit_total{job="ringlimit",instance="a",rule="r"}', values: 0+600x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: nor holds that end with their node, or settles that were lost long ago
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_holds_ended_total{job="ringlimit",instance="a",by="holder_gone"}', values: 0x10 500x19}
      - {series: 'ringlimit_settles_lost_total{job="ringlimit",instance="a"}', values: 3x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: nor a flood from one client, or from a banned client
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x90}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="owner"}', values: 0+600x40 24000+6600x49}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="denied",source="owner"}', values: 0x40 0+90000x49}
      - {series: 'ringlimit_near_limit_total{job="ringlimit",instance="a",rule="r"}', values: 0x40 0+6000x49}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="/blocked",verdict="denied",source="owner"}', values: 0+90000x90}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 85m
        exp_samples: []
  - name: nor a script that bans all the time
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_rules_version{job="ringlimit",instance="a"}', values: 0+60x30}
      - {series: 'ringlimit_rules_version{job="ringlimit",instance="b"}', values: 7+60x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: nor a canary with a new rule file
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_rules_file{job="ringlimit",instance="a",state="waiting"}', values: 1x60}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[60m]))
        eval_time: 55m
        exp_samples: []
  - name: nor a rollout in which a node is always scraped before it has seen the newest one
    interval: 15s
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x120}
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3}
      - {series: 'ringlimit_members{job="ringlimit",instance="b"}', values: 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3 3 2 3 3}
      - {series: 'ringlimit_members{job="ringlimit",instance="c"}', values: 3x120}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: Down
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'up{job="ringlimit",instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitDown"}', value: 1}]
  - name: TooFewNodes
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_members_owning{job="ringlimit",instance="a"}', values: 2x30}
      - {series: 'ringlimit_members_expected{job="ringlimit",instance="a"}', values: 3x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitTooFewNodes"}', value: 1}]
  - name: Split
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 1x30}
      - {series: 'ringlimit_members{job="ringlimit",instance="b"}', values: 1x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitSplit"}', value: 1}]
  - name: Split with rare scrapes
    interval: 3m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x10}
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 1x10}
      - {series: 'ringlimit_members{job="ringlimit",instance="b"}', values: 1x10}
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 26m
        exp_samples: [{labels: '{alertname="RinglimitSplit"}', value: 1}]
  - name: NoOwner
    interval: 1m
    input_series:
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 1x30}
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="fallback"}', values: 0+5x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="owner"}', values: 0+95x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitNoOwner"}', value: 1}]
  - name: Overloaded
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_overload_queued_total{job="ringlimit",instance="a"}', values: 0+9000x30}
      - {series: 'ringlimit_overload_rejected_total{job="ringlimit",instance="a"}', values: 0+600x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitOverloaded"}', value: 1}]
  - name: queuing and one short burst are no alarm
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_overload_queued_total{job="ringlimit",instance="a"}', values: 0+9000x30}
      - {series: 'ringlimit_overload_rejected_total{job="ringlimit",instance="a"}', values: 0x9 5000x20}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: Fenced
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_fenced{job="ringlimit",instance="a"}', values: 1x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitFenced"}', value: 1}]
  - name: InstancesApart
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_discovery_failing{job="ringlimit",instance="a",reason="unreachable"}', values: 0x9 1x21}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitInstancesApart"}', value: 1}]
  - name: SplitWait
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_split_wait_seconds{job="ringlimit",instance="a"}', values: 0x9 40 0x20}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitSplitWait"}', value: 1}]
  - name: BrokenLink
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_broken_links{job="ringlimit",instance="a",kind="peer"}', values: 1x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitBrokenLink"}', value: 1}]
  - name: NoReplicas
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_partitions_unguarded{job="ringlimit",instance="a"}', values: 9x30}
      - {series: 'ringlimit_members_owning{job="ringlimit",instance="a"}', values: 2x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitNoReplicas"}', value: 1}]
  - name: MemoryNearlyFull
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_counter_bytes{job="ringlimit",instance="a"}', values: 81x30}
      - {series: 'ringlimit_counter_bytes_max{job="ringlimit",instance="a"}', values: 100x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitMemoryNearlyFull"}', value: 1}]
  - name: DiskFailing
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_disk_failing{job="ringlimit",instance="a"}', values: 1x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitDiskFailing"}', value: 1}]
  - name: RulesDiffer
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_rules_version{job="ringlimit",instance="a"}', values: 1x30}
      - {series: 'ringlimit_rules_version{job="ringlimit",instance="b"}', values: 2x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitRulesDiffer"}', value: 1}]
  - name: RulesDiffer while a script bans
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_rules_version{job="ringlimit",instance="a"}', values: 0+60x30}
      - {series: 'ringlimit_rules_version{job="ringlimit",instance="b"}', values: 7x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitRulesDiffer"}', value: 1}]
  - name: RuleFileNotApplied
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_rules_file{job="ringlimit",instance="a",state="broken"}', values: 1x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitRuleFileNotApplied"}', value: 1}]
  - name: RuleFileWaiting
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x130}
      - {series: 'ringlimit_rules_file{job="ringlimit",instance="a",state="waiting"}', values: 1x130}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 125m
        exp_samples: [{labels: '{alertname="RinglimitRuleFileWaiting"}', value: 1}]
  - name: RegionLinkDown
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_region_link_up{job="ringlimit",instance="a",region="us"}', values: 0x30}
      - {series: 'ringlimit_region_link_up{job="ringlimit",instance="b",region="us"}', values: 1x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitRegionLinkDown"}', value: 1}]
  - name: RegionsDiffer
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_region_waiting{job="ringlimit",instance="a"}', values: 1x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitRegionsDiffer"}', value: 1}]
  - name: SettlesLost
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_settles_lost_total{job="ringlimit",instance="a"}', values: 0x10 3x19}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitSettlesLost"}', value: 1}]
  - name: CertificateExpires
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_certificate_expiry_timestamp_seconds{job="ringlimit",instance="a",file="tls_cert"}', values: 86400x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitCertificateExpires"}', value: 1}]
  - name: RuleRefusesMuch
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="denied",source="owner"}', values: 0+300x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="owner"}', values: 0+700x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitRuleRefusesMuch"}', value: 1}]
  - name: RuleRefusesMuch after a limit was lowered
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x70}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="owner"}', values: 0+1000x40 40700+700x29}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="denied",source="owner"}', values: 0x40 300+300x29}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 65m
        exp_samples: [{labels: '{alertname="RinglimitRuleRefusesMuch"}', value: 1}]
  - name: RuleRefusesMuch names a limit in code whose series begin with the incident, and not all limits in code
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="a"}', values: 1x70}
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 1x70}
      - {series: 'ringlimit_fallback_active{job="ringlimit",instance="a"}', values: 0x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="ip",verdict="allowed"}', values: 0+600x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="ip",verdict="denied"}', values: 0x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="shop:account",verdict="allowed"}', values: _x40 300+300x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="shop:account",verdict="denied"}', values: _x40 900+900x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="(caller)/*",verdict="allowed",source="owner"}', values: _x40 900+900x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="(caller)/*",verdict="denied",source="owner"}', values: _x40 900+900x30}
    promql_expr_test:
      - expr: group by (alertname, job, rule) (last_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 60m
        exp_samples: [{labels: '{alertname="RinglimitRuleRefusesMuch",job="ringlimit",rule="(caller)/shop:account"}', value: 1}]
  - name: RuleRefusesMuch for a lowered limit in code, but not for a flood
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="a"}', values: 1x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="lowered",verdict="allowed"}', values: 0+1000x40 40700+700x29}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="lowered",verdict="denied"}', values: 0x40 300+300x29}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="flooded",verdict="allowed"}', values: 0+1000x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="flooded",verdict="denied"}', values: 0x40 9000+9000x29}
    promql_expr_test:
      - expr: group by (alertname, job, rule) (last_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 60m
        exp_samples: [{labels: '{alertname="RinglimitRuleRefusesMuch",job="ringlimit",rule="(caller)/lowered"}', value: 1}]
  - name: RuleRefusesMuch once a dry run is enforced, and not before
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="a"}', values: 1x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="enforced",verdict="allowed"}', values: 0+500x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="enforced",verdict="shadow_denied"}', values: 0+500x40 20000x29}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="enforced",verdict="denied"}', values: 0x40 500+500x29}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="tried",verdict="allowed"}', values: _x40 100+100x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="tried",verdict="shadow_denied"}', values: _x40 900+900x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="tried",verdict="denied"}', values: _x40 0x30}
    promql_expr_test:
      - expr: group by (alertname, job, rule) (last_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 60m
        exp_samples: [{labels: '{alertname="RinglimitRuleRefusesMuch",job="ringlimit",rule="(caller)/enforced"}', value: 1}]
  - name: RuleRefusesMuch counts the denials that instances repeat, for the cluster that gave them
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="a"}', values: 1x70}
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 1x70}
      - {series: 'ringlimit_fallback_active{job="ringlimit",instance="a"}', values: 0x70}
      - {series: 'ringlimit_members{job="ringlimit-staging",instance="a"}', values: 1x70}
      - {series: 'ringlimit_fallback_active{job="ringlimit-staging",instance="a"}', values: 0x70}
      - {series: 'ringlimit_fallback_active{job="shop",instance="a"}', values: 0x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="account",verdict="allowed"}', values: _x40 1000+1000x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="account",verdict="denied"}', values: _x40 50+50x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="shop",instance="a",limit="account",verdict="allowed"}', values: _x40 0x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="shop",instance="a",limit="account",verdict="denied"}', values: _x40 500+500x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="shop",instance="b",limit="account",verdict="denied"}', values: _x40 500+500x30}
      - {series: 'ringlimit_checks_total{job="shop",instance="a",rule="(caller)/*",verdict="denied",source="deny_cache"}', values: _x40 1000+1000x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit-staging",instance="a",limit="account",verdict="allowed"}', values: _x40 100+100x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit-staging",instance="a",limit="account",verdict="denied"}', values: _x40 0x30}
    promql_expr_test:
      - expr: group by (alertname, job, rule) (last_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 60m
        exp_samples: [{labels: '{alertname="RinglimitRuleRefusesMuch",job="ringlimit",rule="(caller)/account"}', value: 1}]
  - name: a flood whose denials instances repeat is no alarm
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="a"}', values: 1x70}
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 1x70}
      - {series: 'ringlimit_fallback_active{job="ringlimit",instance="a"}', values: 0x70}
      - {series: 'ringlimit_fallback_active{job="shop",instance="a"}', values: 0x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="ip",verdict="allowed"}', values: 0+1000x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="ip",verdict="denied"}', values: 0x40 60+60x29}
      - {series: 'ringlimit_caller_limit_checks_total{job="shop",instance="a",limit="ip",verdict="allowed"}', values: _x40 0x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="shop",instance="a",limit="ip",verdict="denied"}', values: _x40 9000+9000x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="owner"}', values: 0+1000x70}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="denied",source="owner"}', values: 0x40 60+60x29}
      - {series: 'ringlimit_checks_total{job="shop",instance="a",rule="r",verdict="denied",source="deny_cache"}', values: _x40 9000+9000x30}
    promql_expr_test:
      - expr: group by (alertname, job, rule) (last_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 60m
        exp_samples: []
  - name: RuleRefusesMuch keeps clusters apart that use the same name
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="a"}', values: 1x70}
      - {series: 'ringlimit_members{job="ringlimit",instance="a"}', values: 1x70}
      - {series: 'ringlimit_fallback_active{job="ringlimit",instance="a"}', values: 0x70}
      - {series: 'ringlimit_members{job="ringlimit-staging",instance="a"}', values: 1x70}
      - {series: 'ringlimit_fallback_active{job="ringlimit-staging",instance="a"}', values: 0x70}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="ip",verdict="allowed"}', values: _x40 9000+9000x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="ip",verdict="denied"}', values: _x40 90+90x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit-staging",instance="a",limit="ip",verdict="allowed"}', values: _x40 100+100x30}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit-staging",instance="a",limit="ip",verdict="denied"}', values: _x40 3000+3000x30}
    promql_expr_test:
      - expr: group by (alertname, job, rule) (last_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 60m
        exp_samples: [{labels: '{alertname="RinglimitRuleRefusesMuch",job="ringlimit-staging",rule="(caller)/ip"}', value: 1}]
  - name: RuleNearItsLimit
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x30}
      - {series: 'ringlimit_near_limit_total{job="ringlimit",instance="a",rule="r"}', values: 0+600x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="owner"}', values: 0+1000x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitRuleNearItsLimit"}', value: 1}]
  - name: AllDown
    interval: 1m
    input_series: [{series: 'up{job="ringlimit"}', values: 0x30}]
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitAllDown"}', value: 1}]
  - name: no targets
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitAllDown"}', value: 1}]
  - name: one timeout in 2,000 checks of a service is no alarm
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_checks_total{job="shop",instance="a",rule="r",verdict="allowed",source="fallback"}', values: 0+1x30}
      - {series: 'ringlimit_fallback_active{job="shop",instance="a"}', values: 0x30}
      - {series: 'ringlimit_remote_checks_total{job="shop",instance="a",result="answered"}', values: 0+1999x30}
      - {series: 'ringlimit_remote_checks_total{job="shop",instance="a",result="unanswered"}', values: 0+1x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: ServersUnreachable
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_checks_total{job="shop",instance="a",rule="r",verdict="allowed",source="fallback"}', values: 0+40x30}
      - {series: 'ringlimit_remote_checks_total{job="shop",instance="a",result="answered"}', values: 0+1960x30}
      - {series: 'ringlimit_remote_checks_total{job="shop",instance="a",result="unanswered"}', values: 0+40x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitServersUnreachable"}', value: 1}]
  - name: ServersUnreachable for one instance of many
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_remote_checks_total{job="shop",instance="a",result="rejected"}', values: 0+10x30}
      - {series: 'ringlimit_remote_checks_total{job="shop",instance="b",result="answered"}', values: 0+9000x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitServersUnreachable"}', value: 1}]
  - name: ClientErrors
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_client_errors_total{job="shop",instance="a"}', values: 0+5x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitClientErrors"}', value: 1}]
  - name: ClientErrors fires and ends with three workers, one of which is always new
    interval: 30s
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - series: 'ringlimit_client_last_error_timestamp_seconds{job="shop",instance="a"}'
        values: 0 25 50 0 115 140 0 205 230 0 295 320 0 385 410 0 475 500 0 565 590 0 595 590 0 595 590 0 595 590 0 595 590 0 595 590 0 595 590 0 595 590
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{alertname="RinglimitClientErrors"}', value: 1}]
      - expr: group by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="RinglimitClientErrors"}', value: 1}]
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[8m]))
        eval_time: 20m
        exp_samples: []
  - name: one burst of errors in many workers is no alarm
    interval: 30s
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - series: 'ringlimit_client_last_error_timestamp_seconds{job="shop",instance="a"}'
        values: 0 0 30 31 32 33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[13m]))
        eval_time: 13m
        exp_samples: []
  - name: ClientErrors fires and ends with the counters of three workers
    interval: 30s
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - series: 'ringlimit_client_errors_total{job="shop",instance="a"}'
        values: 0 2 6 3 8 15 6 14 24 9 20 33 12 26 42 15 32 51 18 38 60 20 40 60 20 40 60 20 40 60 20 40 60 20 40 60 20 40 60 20 40 60
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="RinglimitClientErrors"}', value: 1}]
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[6m]))
        eval_time: 20m
        exp_samples: []
  - name: one burst of errors in a client is no alarm
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_client_errors_total{job="shop",instance="a"}', values: 0x9 500x20}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: CallersRejected
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_unauthorized_total{job="ringlimit",instance="a"}', values: 0+12x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="owner"}', values: 0+90000x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitCallersRejected"}', value: 1}]
  - name: CallersRejected in an idle cluster
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_unauthorized_total{job="ringlimit",instance="a"}', values: 0+3x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitCallersRejected"}', value: 1}]
  - name: stray callers are no alarm
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_unauthorized_total{job="ringlimit",instance="a"}', values: 0+5x30}
      - {series: 'ringlimit_caller_mistakes_total{job="ringlimit",instance="a",mistake="wrong_port"}', values: 0+50x30}
      - {series: 'ringlimit_caller_mistakes_total{job="ringlimit",instance="a",mistake="unused_tls"}', values: 0+9000x30}
      - {series: 'ringlimit_unidentified_total{job="ringlimit",instance="a",reason="missing"}', values: 0+9000x30}
      - {series: 'ringlimit_checks_total{job="ringlimit",instance="a",rule="r",verdict="allowed",source="owner"}', values: 0+9000x30}
      - {series: 'ringlimit_unidentified_total{job="shop",instance="a",reason="shared_address"}', values: 0+50x30}
      - {series: 'ringlimit_remote_checks_total{job="shop",instance="a",result="answered"}', values: 0+9000x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: CallersMisconfigured
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_caller_mistakes_total{job="ringlimit",instance="a",mistake="plain_to_tls"}', values: 0+50x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitCallersMisconfigured"}', value: 1}]
  - name: CallersMisconfigured for an untrusted proxy
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_unidentified_total{job="shop",instance="a",reason="shared_address"}', values: 0+50x30}
      - {series: 'ringlimit_remote_checks_total{job="shop",instance="a",result="answered"}', values: 0+50x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitCallersMisconfigured"}', value: 1}]
  - name: NoLimits
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_limits_configured{job="ringlimit",instance="a"}', values: 0x60}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[50m]))
        eval_time: 45m
        exp_samples: [{labels: '{alertname="RinglimitNoLimits"}', value: 1}]
  - name: servers for limits in code need no rules
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_limits_configured{job="ringlimit",instance="a"}', values: 0x60}
      - {series: 'ringlimit_caller_limit_checks_total{job="ringlimit",instance="a",limit="ip",verdict="allowed"}', values: 1x60}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[50m]))
        eval_time: 45m
        exp_samples: []
  - name: NotServing
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_waiting{job="ringlimit",instance="a"}', values: 1x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitNotServing"}', value: 1}]
  - name: NodeWarns
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_warnings{job="ringlimit",instance="a"}', values: 2x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitNodeWarns"}', value: 1}]
  - name: HandoffStuck
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_partitions_acquiring{job="ringlimit",instance="a"}', values: 9x30}
      - {series: 'ringlimit_handoff_partitions_total{job="ringlimit",instance="a",direction="in"}', values: 300x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitHandoffStuck"}', value: 1}]
  - name: RingsDiffer
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_ring_mismatches_total{job="ringlimit",instance="a"}', values: 0+9x30}
      - {series: 'ringlimit_handoff_partitions_total{job="ringlimit",instance="a",direction="in"}', values: 300x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitRingsDiffer"}', value: 1}]
  - name: a long rollout is no alarm
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_partitions_acquiring{job="ringlimit",instance="a"}', values: 9x30}
      - {series: 'ringlimit_ring_mismatches_total{job="ringlimit",instance="a"}', values: 0+9x30}
      - {series: 'ringlimit_handoff_partitions_total{job="ringlimit",instance="a",direction="in"}', values: 0+50x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: ZonesUneven with a node that has no zone
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_zone_members{job="ringlimit",instance="a",member_zone=""}', values: 1x60}
      - {series: 'ringlimit_zone_members{job="ringlimit",instance="a",member_zone="x"}', values: 1x60}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[50m]))
        eval_time: 45m
        exp_samples: [{labels: '{alertname="RinglimitZonesUneven"}', value: 1}]
  - name: ZonesUneven with two zones
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_zone_members{job="ringlimit",instance="a",member_zone="x"}', values: 3x60}
      - {series: 'ringlimit_zone_members{job="ringlimit",instance="a",member_zone="y"}', values: 1x60}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[50m]))
        eval_time: 45m
        exp_samples: [{labels: '{alertname="RinglimitZonesUneven"}', value: 1}]
  - name: ZonesUneven with three zones
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_zone_members{job="ringlimit",instance="a",member_zone="x"}', values: 3x60}
      - {series: 'ringlimit_zone_members{job="ringlimit",instance="a",member_zone="y"}', values: 1x60}
      - {series: 'ringlimit_zone_members{job="ringlimit",instance="a",member_zone="z"}', values: 1x60}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[50m]))
        eval_time: 45m
        exp_samples: [{labels: '{alertname="RinglimitZonesUneven"}', value: 1}]
  - name: three nodes in two zones, or nodes without zones, are no alarm
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_zone_members{job="ringlimit",instance="a",member_zone="x"}', values: 2x60}
      - {series: 'ringlimit_zone_members{job="ringlimit",instance="a",member_zone="y"}', values: 1x60}
      - {series: 'ringlimit_zone_members{job="shop",instance="a",member_zone=""}', values: 3x60}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[50m]))
        eval_time: 45m
        exp_samples: []
  - name: RegionLimitsDiffer
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_region_limits_differ{job="ringlimit",instance="a",region="us"}', values: 1x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitRegionLimitsDiffer"}', value: 1}]
  - name: FileRejected
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_file_refused_total{job="ringlimit",instance="a",file="token_file"}', values: 0x9 1x20}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitFileRejected"}', value: 1}]
  - name: LogDropped
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="b"}', values: 1x60}
      - {series: 'ringlimit_log_dropped_total{job="ringlimit",instance="a"}', values: 0+9x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitLogDropped"}', value: 1}]
  - name: a service may export the metrics under its own job name
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: 1x30}
      - {series: 'ringlimit_members{job="shop",instance="a"}', values: 1x30}
      - {series: 'ringlimit_fallback_active{job="shop",instance="a"}', values: 0x30}
      - {series: 'up{job="other",instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: so may a Node.js service
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: 1x30}
      - {series: 'ringlimit_client_last_error_timestamp_seconds{job="shop",instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: so may a Node.js service that exports a counter
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: 1x30}
      - {series: 'ringlimit_client_errors_total{job="shop",instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: []
  - name: AllDown for embedded nodes under the job name of their service
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: 1x9 0x20}
      - {series: 'ringlimit_members{job="shop",instance="a"}', values: 1x9 stale}
      - {series: 'ringlimit_fallback_active{job="shop",instance="a"}', values: 0x9 stale}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitAllDown"}', value: 1}, {labels: '{alertname="RinglimitDown"}', value: 1}]
  - name: AllDown if the job of the servers vanishes, although a service is up
    interval: 1m
    input_series:
      - {series: 'up{job="ringlimit",instance="a"}', values: 1x9 stale}
      - {series: 'up{job="shop",instance="a"}', values: 1x30}
      - {series: 'ringlimit_fallback_active{job="shop",instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RinglimitAllDown"}', value: 1}]
