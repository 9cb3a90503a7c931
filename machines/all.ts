/** All machines of the product, for tools that draw or list them. */

import type { AnyStateMachine } from 'xstate';
import { addressWatchMachine } from './agent/address-watch.ts';
import { agentMachine } from './agent/agent.ts';
import { agentFilesMachine } from './agent/agent-files.ts';
import { autoConfigMachine } from './agent/auto-config.ts';
import { autoEncryptMachine } from './agent/auto-encrypt.ts';
import { bufferedWriterMachine } from './agent/buffered-writer.ts';
import { callRecordsMachine } from './agent/call-records.ts';
import { certificateRenewalMachine } from './agent/certificate-renewal.ts';
import { checkMachine } from './agent/check.ts';
import { checksMachine } from './agent/checks.ts';
import { coordinateSenderMachine } from './agent/coordinate-sender.ts';
import { directoryUpkeepMachine } from './agent/directory-upkeep.ts';
import { groupRestartMachine } from './agent/group-restart.ts';
import { leaderReportMachine } from './agent/leader-report.ts';
import { listenersMachine } from './agent/listeners.ts';
import { localServicesMachine } from './agent/local-services.ts';
import { membershipMachine } from './agent/membership.ts';
import { nodeDirectoryMachine } from './agent/node-directory.ts';
import { ownExpulsionMachine } from './agent/own-expulsion.ts';
import { reloadMachine } from './agent/reload.ts';
import { rollingRestartMachine } from './agent/rolling-restart.ts';
import { secretsKeeperMachine } from './agent/secrets-keeper.ts';
import { tlsMaterialMachine } from './agent/tls-material.ts';
import { childProcessMachine } from './child-process.ts';
import { demoMachine } from './demo/demo.ts';
import { charterWatchMachine } from './federation/charter-watch.ts';
import { federationSupportMachine } from './federation/federation-support.ts';
import { floodJoinerMachine } from './federation/flood-joiner.ts';
import { gatewayLocatorMachine } from './federation/gateway-locator.ts';
import { linkMachine } from './federation/link.ts';
import { linksMachine } from './federation/links.ts';
import { packetLinkMachine } from './federation/packet-link.ts';
import { pathWatchMachine } from './federation/path-watch.ts';
import { primaryAnnouncerMachine } from './federation/primary-announcer.ts';
import { retryJoinMachine } from './federation/retry-join.ts';
import { wanfedTransportMachine } from './federation/wanfed-transport.ts';
import { fsmMachine } from './fsm.ts';
import { admissionMachine } from './gateway/admission.ts';
import { gatewayMachine } from './gateway/gateway.ts';
import { gatewayRegistrationMachine } from './gateway/gateway-registration.ts';
import { gatewayRunnerMachine } from './gateway/gateway-runner.ts';
import { laneMachine } from './gateway/lane.ts';
import { ownGatewayMachine } from './gateway/own-gateway.ts';
import { pathMachine } from './gateway/path.ts';
import { pathsMachine } from './gateway/paths.ts';
import { proxyLoginMachine } from './gateway/proxy-login.ts';
import { siteTunnelsMachine } from './gateway/site-tunnels.ts';
import { subflowsMachine } from './gateway/subflows.ts';
import { tunnelMachine } from './gateway/tunnel.ts';
import { memberMachine } from './gossip/member.ts';
import { poolMachine } from './gossip/pool.ts';
import { laptopSessionMachine } from './laptop/session.ts';
import { addressMovesMachine } from './leader/address-moves.ts';
import { autopilotMachine } from './leader/autopilot.ts';
import { backupMachine } from './leader/backup.ts';
import { backupStoreMachine } from './leader/backup-store.ts';
import { backupsMachine } from './leader/backups.ts';
import { betterLeaderMachine } from './leader/better-leader.ts';
import { configBootstrapMachine } from './leader/config-bootstrap.ts';
import { connectCaMachine } from './leader/connect-ca.ts';
import { expiryMachine } from './leader/expiry.ts';
import { expulsionMachine } from './leader/expulsion.ts';
import { federationAntiEntropyMachine } from './leader/federation-anti-entropy.ts';
import { federationChangeMachine } from './leader/federation-change.ts';
import { federationChecksMachine } from './leader/federation-checks.ts';
import { federationPrunerMachine } from './leader/federation-pruner.ts';
import { federationPusherMachine } from './leader/federation-pusher.ts';
import { holderReviewMachine } from './leader/holder-review.ts';
import { keyReplicatorMachine } from './leader/key-replicator.ts';
import { keySharingMachine } from './leader/key-sharing.ts';
import { leaderDutiesMachine } from './leader/leader-duties.ts';
import { memberReconcilerMachine } from './leader/member-reconciler.ts';
import { memberUpkeepMachine } from './leader/member-upkeep.ts';
import { periodicDutyMachine } from './leader/periodic-duty.ts';
import { primaryJoinMachine } from './leader/primary-join.ts';
import { recordExchangeMachine } from './leader/record-exchange.ts';
import { replicatorMachine } from './leader/replicator.ts';
import { rotationMachine } from './leader/rotation.ts';
import { secretsUpkeepMachine } from './leader/secrets-upkeep.ts';
import { tombstoneGcMachine } from './leader/tombstone-gc.ts';
import { vaultTokenMachine } from './leader/vault-token.ts';
import { connectProxyMachine } from './mesh/connect-proxy.ts';
import { connectionPoolMachine } from './mesh/connection-pool.ts';
import { declaredPortsMachine } from './mesh/declared-ports.ts';
import { ownSidecarsMachine } from './mesh/own-sidecars.ts';
import { proxyStreamMachine } from './mesh/proxy-stream.ts';
import { proxyStreamsMachine } from './mesh/proxy-streams.ts';
import { proxyWatchMachine } from './mesh/proxy-watch.ts';
import { sharedConnectionMachine } from './mesh/shared-connection.ts';
import { peeringMachine } from './peering/peering.ts';
import { peeringsMachine } from './peering/peerings.ts';
import { alpnListenerMachine } from './port/alpn-listener.ts';
import { connectionMachine } from './port/connection.ts';
import { raftMachine } from './raft/raft.ts';
import { rpcRouterMachine } from './rpc/router.ts';
import { backupMirrorMachine } from './server/backup-mirror.ts';
import { bootstrapMachine } from './server/bootstrap.ts';
import { coordinateBatcherMachine } from './server/coordinate-batcher.ts';
import { copiesMachine } from './server/copies.ts';
import { dataComparisonMachine } from './server/data-comparison.ts';
import { historyCopierMachine } from './server/history-copier.ts';
import { linkTrialsMachine } from './server/link-trials.ts';
import { positionAnnouncerMachine } from './server/position-announcer.ts';
import { positionWatchMachine } from './server/position-watch.ts';
import { recordOwnerMachine } from './server/record-owner.ts';
import { restoreMachine } from './server/restore.ts';
import { serverCertificateMachine } from './server/server-certificate.ts';
import { storeQuotaMachine } from './server/store-quota.ts';
import { stuckStoreMachine } from './server/stuck-store.ts';
import { siteLinkMachine } from './sites/site-link.ts';
import { siteReportsMachine } from './sites/site-reports.ts';
import { sitesMachine } from './sites/sites.ts';
import { supervisorMachine } from './supervisor.ts';

export const ALL_MACHINES: readonly AnyStateMachine[] = [
  supervisorMachine,
  childProcessMachine,
  agentMachine,
  addressWatchMachine,
  localServicesMachine,
  checksMachine,
  checkMachine,
  coordinateSenderMachine,
  leaderReportMachine,
  callRecordsMachine,
  agentFilesMachine,
  bufferedWriterMachine,
  autoConfigMachine,
  autoEncryptMachine,
  listenersMachine,
  reloadMachine,
  tlsMaterialMachine,
  nodeDirectoryMachine,
  directoryUpkeepMachine,
  membershipMachine,
  ownExpulsionMachine,
  poolMachine,
  memberMachine,
  raftMachine,
  copiesMachine,
  linkTrialsMachine,
  fsmMachine,
  autopilotMachine,
  betterLeaderMachine,
  bootstrapMachine,
  memberReconcilerMachine,
  connectCaMachine,
  vaultTokenMachine,
  serverCertificateMachine,
  storeQuotaMachine,
  dataComparisonMachine,
  configBootstrapMachine,
  certificateRenewalMachine,
  secretsKeeperMachine,
  secretsUpkeepMachine,
  memberUpkeepMachine,
  recordOwnerMachine,
  recordExchangeMachine,
  rotationMachine,
  federationChecksMachine,
  periodicDutyMachine,
  holderReviewMachine,
  expiryMachine,
  tombstoneGcMachine,
  backupsMachine,
  backupMachine,
  backupStoreMachine,
  backupMirrorMachine,
  historyCopierMachine,
  restoreMachine,
  coordinateBatcherMachine,
  alpnListenerMachine,
  connectionMachine,
  connectProxyMachine,
  laptopSessionMachine,
  sharedConnectionMachine,
  connectionPoolMachine,
  ownSidecarsMachine,
  declaredPortsMachine,
  proxyStreamsMachine,
  proxyStreamMachine,
  rpcRouterMachine,
  gatewayLocatorMachine,
  wanfedTransportMachine,
  pathWatchMachine,
  proxyLoginMachine,
  packetLinkMachine,
  linksMachine,
  linkMachine,
  keySharingMachine,
  keyReplicatorMachine,
  peeringsMachine,
  peeringMachine,
  sitesMachine,
  siteLinkMachine,
  siteReportsMachine,
  stuckStoreMachine,
  addressMovesMachine,
  retryJoinMachine,
  floodJoinerMachine,
  federationSupportMachine,
  leaderDutiesMachine,
  replicatorMachine,
  primaryAnnouncerMachine,
  positionAnnouncerMachine,
  positionWatchMachine,
  charterWatchMachine,
  federationChangeMachine,
  expulsionMachine,
  primaryJoinMachine,
  federationAntiEntropyMachine,
  federationPrunerMachine,
  federationPusherMachine,
  ownGatewayMachine,
  gatewayRunnerMachine,
  gatewayMachine,
  proxyWatchMachine,
  gatewayRegistrationMachine,
  siteTunnelsMachine,
  tunnelMachine,
  pathsMachine,
  admissionMachine,
  pathMachine,
  laneMachine,
  subflowsMachine,
  rollingRestartMachine,
  groupRestartMachine,
  demoMachine,
];
