# Alert rules for a Prometheus that scrapes /v1/federation/metrics. See docs/operate/monitoring.md.
groups:
  - name: mobius
    rules:
      - alert: ScrapeFails
        expr: absent(consul_datacenter_up)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus gets no metrics of the federation; run "mobius status"'
      - alert: DatacenterDown
        expr: consul_datacenter_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.dc }} does not answer; run "mobius status"'
      - alert: DatacenterNotMonitored
        expr: consul_datacenter_reporting{reason=~"unsupported|denied|failed"} == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.dc }} answers, but its metrics are missing ({{ $labels.reason }})'
      - alert: MetricsIncomplete
        expr: consul_datacenter_series_dropped > 0
        for: 30m
        labels: { severity: info }
        annotations:
          summary: '{{ $value }} series of {{ $labels.dc }} are beyond the limit; those of faults are kept first'
      - alert: NoLeader
        expr: consul_datacenter_has_leader == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No server of {{ $labels.dc }} leads'
      - alert: ServerNotReporting
        expr: consul_server_reporting == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The server {{ $labels.server }} of {{ $labels.dc }} sends no metrics ({{ $labels.reason }})'
      - alert: NodeCritical
        expr: consul_node_critical == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The node {{ $labels.node }} of {{ $labels.dc }} is down, or fails a check'
      - alert: NodeUnseen
        expr: consul_node_unseen == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The node {{ $labels.node }} of {{ $labels.dc }} has not been seen since the restart of its servers'
      - alert: ServiceDown
        expr: consul_service_instances_critical{kind=""} == consul_service_instances
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.service }} has no healthy instance in {{ $labels.dc }}; "mobius catalog health" shows why'
      - alert: ServiceDegraded
        expr: consul_service_instances_critical{kind=""} > 0 < consul_service_instances
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} instances of {{ $labels.service }} in {{ $labels.dc }} are critical'
      # A sidecar that fails together with its service is left to the two rules above.
      - alert: ProxyDown
        expr: consul_service_instances_critical{kind!~"|mesh-gateway"} > 0 unless on (dc, service) label_replace(consul_service_instances_critical{kind=""} > 0, "service", "$1-sidecar-proxy", "service", "(.*)")
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} instances of the proxy {{ $labels.service }} in {{ $labels.dc }} are critical'
      - alert: ImportedServiceDown
        expr: consul_imported_instances_critical == consul_imported_instances
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.peer }} has no healthy instance of {{ $labels.service }} for {{ $labels.dc }}'
      - alert: CallsRefused
        expr: sum by (dc, source, destination) (increase(consul_service_refusals{seen_by!="gateway"}[5m])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Calls from {{ $labels.source }} to {{ $labels.destination }} are refused in {{ $labels.dc }}; run "mobius troubleshoot call"'
      - alert: LinkDown
        expr: max by (dc, datacenter) (consul_federation_link_up) == 0 unless on (datacenter) label_replace(consul_datacenter_up == 0, "datacenter", "$1", "dc", "(.*)")
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.dc }} does not reach {{ $labels.datacenter }}; run "mobius federation explain"'
      - alert: GatewayDown
        expr: consul_federation_gateway_up == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The gateway on {{ $labels.node }} in {{ $labels.dc }} is down'
      - alert: SiteOffline
        expr: consul_federation_site_online == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.dc }} has no link to {{ $labels.to }}; run "mobius status"'
      - alert: SiteUnhealthy
        expr: consul_federation_site_problems > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The site {{ $labels.to }} reports a problem; run "mobius federation sites"'
      - alert: PeerDown
        expr: consul_peering_healthy == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The peering of {{ $labels.dc }} with {{ $labels.peer_name }} fails; run "mobius peering list"'
      - alert: ReplicaBehind
        expr: consul_federation_copy_lag_seconds > 300
        labels: { severity: critical }
        annotations:
          summary: 'The replica of {{ $labels.kind }} in {{ $labels.dc }} is outdated'
      - alert: FederationConflict
        expr: consul_federation_conflicts > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.dc }} disagrees about the primary or a name; run "mobius status"'
      - alert: BackupFailing
        expr: consul_backup_failing == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'Backups of {{ $labels.dc }} to {{ $labels.store }} fail'
      - alert: BackupOverdue
        expr: max by (dc) (consul_federation_warnings{kind=~"backup.missing|backup.old"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.dc }} has no recent backup in one of its stores; run "mobius status"'
      - alert: RecordsFailing
        expr: consul_federation_warnings{kind=~"audit.failing|history.failing"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.server }} in {{ $labels.dc }} cannot write its audit stream or its history ({{ $labels.kind }})'
      - alert: StoreNearlyFull
        expr: max by (dc) (consul_store_quota_used_ratio) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The data of {{ $labels.dc }} take {{ $value | humanizePercentage }} of their quota'
      - alert: StoreFull
        expr: max by (dc) (consul_store_quota_full) == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.dc }} refuses writes that add data'
      - alert: DiskStalled
        expr: consul_raft_disk_stalled == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The disk of {{ $labels.server }} in {{ $labels.dc }} does not answer'
      - alert: CertificateEnds
        expr: consul_certificate_health == 1
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.kind }} certificate of {{ $labels.server }} in {{ $labels.dc }} ends soon'
      - alert: CertificateEndsNow
        expr: consul_certificate_health == 2
        labels: { severity: critical }
        annotations:
          summary: 'The {{ $labels.kind }} certificate of {{ $labels.server }} in {{ $labels.dc }} is about to end, or is not valid'
