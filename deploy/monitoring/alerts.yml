# Alert rules for a Prometheus that scrapes /v1/federation/metrics. See docs/operate/monitoring.md.
#
# Series are missing while a scrape, a datacenter or a server does not answer. Prometheus takes a missing
# series for a recovery: it would end the alert, and begin its `for` again. So each alert also reads one of
# the recording rules below, which repeat the alerts of the last evaluation during a gap of up to three
# minutes. An alert still ends at once when the data are there and show no fault.
groups:
  - name: mobius
    rules:
      # For series that the scraped agent makes itself.
      - record: mobius:alerts:held_for_scrape
        expr: |
          max without (alertstate) (ALERTS)
          and on (job, instance) (last_over_time(consul_datacenter_up[3m]) unless on (job, instance) consul_datacenter_up)
      # For series that a datacenter reports, or each of its servers alike.
      - record: mobius:alerts:held_for_datacenter
        expr: |
          mobius:alerts:held_for_scrape
          or max without (alertstate) (ALERTS) and on (job, instance, dc) (
            consul_datacenter_up == 0 and max_over_time(consul_datacenter_up[3m]) == 1
            or consul_datacenter_reporting == 0 and ignoring (reason) max_over_time(consul_datacenter_reporting[3m]) == 1
          )
      # For series of nodes, services and calls, which a datacenter reports only while it has a leader.
      - record: mobius:alerts:held_for_leader
        expr: |
          mobius:alerts:held_for_datacenter
          or max without (alertstate) (ALERTS) and on (job, instance, dc) (
            consul_datacenter_has_leader == 0 and max_over_time(consul_datacenter_has_leader[3m]) == 1
          )
      # For series that one server reports. An alert that names no server is held while any server is missing.
      - record: mobius:alerts:held_for_server
        expr: |
          mobius:alerts:held_for_datacenter
          or max without (alertstate) (ALERTS) and on (job, instance, dc, server) (
            consul_server_reporting == 0 and ignoring (reason) max_over_time(consul_server_reporting[3m]) == 1
          )
          or max without (alertstate) (ALERTS{server=""}) and on (job, instance, dc) (
            consul_server_reporting == 0 and ignoring (reason) max_over_time(consul_server_reporting[3m]) == 1
          )

      # A target whose job has another name is known by the series that it has given within a day.
      - alert: ScrapeFails
        expr: |
          up{job="mobius"} == 0
          or up == 0 and on (job, instance) last_over_time(consul_datacenter_up[1d])
          or on () absent(consul_datacenter_up)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus gets no metrics of the federation{{ with $labels.instance }} from {{ . }}{{ end }}; run "mobius status"'
      - alert: DatacenterDown
        expr: |
          consul_datacenter_up == 0
          or ignoring (alertname, severity) mobius:alerts:held_for_scrape{alertname="DatacenterDown"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.dc }} does not answer; run "mobius status"'
      - alert: DatacenterNotMonitored
        expr: |
          consul_datacenter_reporting{reason=~"unsupported|denied|failed"} == 0
          or ignoring (alertname, severity) mobius:alerts:held_for_datacenter{alertname="DatacenterNotMonitored"}
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.dc }} answers, but its metrics are missing ({{ $labels.reason }})'
      - alert: MetricsIncomplete
        expr: |
          consul_datacenter_series_dropped > 0
          or ignoring (alertname, severity) mobius:alerts:held_for_datacenter{alertname="MetricsIncomplete"}
        for: 30m
        labels: { severity: info }
        annotations:
          summary: 'Some series of {{ $labels.dc }} are beyond the limit; those of faults are kept first'
      - alert: NoLeader
        expr: |
          consul_datacenter_has_leader == 0
          or ignoring (alertname, severity) mobius:alerts:held_for_datacenter{alertname="NoLeader"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No server of {{ $labels.dc }} leads'
      - alert: ServerNotReporting
        expr: |
          consul_server_reporting == 0
          or ignoring (alertname, severity) mobius:alerts:held_for_datacenter{alertname="ServerNotReporting"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The server {{ $labels.server }} of {{ $labels.dc }} sends no metrics ({{ $labels.reason }})'
      - alert: NodeCritical
        expr: |
          consul_node_critical == 1
          or ignoring (alertname, severity) mobius:alerts:held_for_leader{alertname="NodeCritical"}
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The node {{ $labels.node }} of {{ $labels.dc }} is down, or fails a check'
      - alert: NodeUnseen
        expr: |
          consul_node_unseen == 1
          or ignoring (alertname, severity) mobius:alerts:held_for_leader{alertname="NodeUnseen"}
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The node {{ $labels.node }} of {{ $labels.dc }} has not been seen since the restart of its servers'
      - alert: ServiceDown
        expr: |
          consul_service_instances_critical{kind=""} == consul_service_instances
          or ignoring (alertname, severity) mobius:alerts:held_for_leader{alertname="ServiceDown"}
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.service }} has no healthy instance in {{ $labels.dc }}; "mobius catalog health" shows why'
      - alert: ServiceDegraded
        expr: |
          consul_service_instances_critical{kind=""} > 0 < consul_service_instances
          or ignoring (alertname, severity) mobius:alerts:held_for_leader{alertname="ServiceDegraded"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Some instances of {{ $labels.service }} in {{ $labels.dc }} are critical'
      # A sidecar that fails together with its service is left to the two rules above.
      - alert: ProxyDown
        expr: |
          consul_service_instances_critical{kind!~"|mesh-gateway"} > 0
          unless ignoring (kind) label_replace(consul_service_instances_critical{kind=""} > 0, "service", "$1-sidecar-proxy", "service", "(.*)")
          or ignoring (alertname, severity) mobius:alerts:held_for_leader{alertname="ProxyDown"}
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Some instances of the proxy {{ $labels.service }} in {{ $labels.dc }} are critical'
      - alert: ImportedServiceDown
        expr: |
          consul_imported_instances_critical == consul_imported_instances
          or ignoring (alertname, severity) mobius:alerts:held_for_leader{alertname="ImportedServiceDown"}
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.peer }} has no healthy instance of {{ $labels.service }} for {{ $labels.dc }}'
      # Fires although nobody is calling. `calls.unchecked` means only that another datacenter has not answered,
      # and `calls.suspended` is what the fleet's file orders.
      - alert: CallBlocked
        expr: |
          max without (problem) (consul_service_call_ready{problem!~"calls.(unchecked|suspended)"}) == 0
          or ignoring (alertname, severity) mobius:alerts:held_for_leader{alertname="CallBlocked"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'A call from {{ $labels.source }} to {{ $labels.destination }} would fail in {{ $labels.dc }}; run "mobius status"'
      # A new caller's counter begins with its first refusals, so `increase` does not see them. A counter is
      # new if the last five minutes have a scrape of calls without it, and no earlier scrape had it.
      - alert: CallsRefused
        expr: |
          sum without (source_dc, destination_dc, seen_by, node, proxy) (
            increase(consul_service_refusals{seen_by!="gateway"}[5m]) > 0
            or consul_service_refusals{seen_by!="gateway"} > 0
              and count_over_time(consul_service_refusals[5m]) < on (job, instance, dc) group_left sum_over_time(consul_datacenter_counts_calls[5m])
              unless last_over_time(consul_service_refusals[10m] offset 5m)
          )
          or ignoring (alertname, severity) mobius:alerts:held_for_leader{alertname="CallsRefused"}
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Calls from {{ $labels.source }} to {{ $labels.destination }} are refused in {{ $labels.dc }}; run "mobius troubleshoot call"'
      - alert: LinkDown
        expr: |
          max without (server) (consul_federation_link_up) == 0
          unless on (job, instance, datacenter) label_replace(consul_datacenter_up == 0, "datacenter", "$1", "dc", "(.*)")
          or ignoring (alertname, severity) mobius:alerts:held_for_datacenter{alertname="LinkDown"}
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.dc }} does not reach {{ $labels.datacenter }}; run "mobius federation explain"'
      - alert: GatewayDown
        expr: |
          consul_federation_gateway_up == 0
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="GatewayDown"}
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The gateway on {{ $labels.node }} in {{ $labels.dc }} is down'
      - alert: SiteOffline
        expr: |
          consul_federation_site_online == 0
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="SiteOffline"}
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.dc }} has no link to {{ $labels.to }}; run "mobius status"'
      - alert: SiteUnhealthy
        expr: |
          consul_federation_site_problems > 0
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="SiteUnhealthy"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The site {{ $labels.to }} reports a problem; run "mobius federation sites"'
      - alert: PeerDown
        expr: |
          consul_peering_healthy == 0
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="PeerDown"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The peering of {{ $labels.dc }} with {{ $labels.peer_name }} fails; run "mobius peering list"'
      - alert: ReplicaBehind
        expr: |
          consul_federation_copy_lag_seconds > 300
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="ReplicaBehind"}
        labels: { severity: critical }
        annotations:
          summary: 'The replica of {{ $labels.kind }} in {{ $labels.dc }} is outdated'
      - alert: FederationConflict
        expr: |
          consul_federation_conflicts > 0
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="FederationConflict"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.dc }} disagrees about the primary or a name; run "mobius status"'
      - alert: BackupFailing
        expr: |
          consul_backup_failing == 1
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="BackupFailing"}
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'Backups of {{ $labels.dc }} to {{ $labels.store }} fail'
      - alert: BackupOverdue
        expr: |
          max without (server, kind) (consul_federation_warnings{kind=~"backup.missing|backup.old"}) > 0
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="BackupOverdue"}
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.dc }} has no recent backup in one of its stores; run "mobius status"'
      - alert: RecordsFailing
        expr: |
          consul_federation_warnings{kind=~"audit.failing|history.failing"} > 0
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="RecordsFailing"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.server }} in {{ $labels.dc }} cannot write its audit stream or its history ({{ $labels.kind }})'
      - alert: StoreNearlyFull
        expr: |
          max without (server) (consul_store_quota_used_ratio) > 0.8
          or ignoring (alertname, severity) mobius:alerts:held_for_datacenter{alertname="StoreNearlyFull"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The data of {{ $labels.dc }} take more than 80% of their quota'
      - alert: StoreFull
        expr: |
          max without (server) (consul_store_quota_full) == 1
          or ignoring (alertname, severity) mobius:alerts:held_for_datacenter{alertname="StoreFull"}
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.dc }} refuses writes that add data'
      - alert: DiskStalled
        expr: |
          consul_raft_disk_stalled == 1
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="DiskStalled"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The disk of {{ $labels.server }} in {{ $labels.dc }} does not answer'
      - alert: CertificateEnds
        expr: |
          consul_certificate_health == 1
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="CertificateEnds"}
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.kind }} certificate of {{ $labels.server }} in {{ $labels.dc }} ends soon'
      - alert: CertificateEndsNow
        expr: |
          consul_certificate_health == 2
          or ignoring (alertname, severity) mobius:alerts:held_for_server{alertname="CertificateEndsNow"}
        labels: { severity: critical }
        annotations:
          summary: 'The {{ $labels.kind }} certificate of {{ $labels.server }} in {{ $labels.dc }} is about to end, or is not valid'
