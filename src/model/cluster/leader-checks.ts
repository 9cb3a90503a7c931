/** The IDs of the health checks that a leader keeps on its own node. They move with the leadership. */
export const OF_THE_LEADER = /^(federation:|certificate:mesh-|acl-replication$)/;
