/**
 * The words by which servers and agents refuse to remove what does not exist. Commands look for them
 * to carry out `-if-exists`, also in the answers of Consul, so they must not change.
 */

export const ABSENT = {
  intention: 'Cannot delete non-existent intention',
  raftPeer: 'was not found in the Raft configuration',
  member: 'No node found with name',
  node: 'has no node named',
  datacenter: 'has no datacenter named',
  removal: 'was not removed',
  exclusion: 'this prefix is not excluded',
  keeper: 'keeps no backups of',
} as const;
