/**
 * The roles of a raft node, and the causes for which they change. The algorithm reports each change
 * with its cause, and the chart (`raft.ts`) has an arrow for each change that is allowed.
 */

/** The roles of the Raft paper, and the pre-vote of the thesis (9.6) as a role of its own. */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** Why a role changes. The inspector prints these texts on the arrows. */
export type RoleCause =
  | 'election timeout'
  | 'election timeout, pre-vote off'
  | "leader's process is gone"
  | 'leader hands over'
  | 'majority of pre-votes'
  | 'majority of votes'
  | 'saw a higher term'
  | 'heard from the leader'
  | 'lost the majority'
  | 'no longer a voter'
  | 'superseded'
  | 'disk failed'
  | 'disk hangs';

export interface RoleChange {
  readonly to: Role;
  /** Absent if the algorithm has changed the role without reporting it, which is a bug. */
  readonly cause?: RoleCause;
}
