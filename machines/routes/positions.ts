/** Messages with which servers announce their latest withdrawal, and notice one that they lack. */

import type { RouteShape } from './shape.ts';

const WHY = {
  claims: 'which withdrawals the other servers announce',
  own: 'which position this server announces',
  leads: 'only the leader announces the position',
  tag: 'the raft index of the latest withdrawal',
} as const;

export const POSITION_ROUTES = [
  { from: 'gossip.lan', type: 'lan-members.changed', to: 'position-watch.group', why: WHY.claims },
  { from: 'gossip.wan', type: 'wan-members.changed', to: 'position-watch.group', why: WHY.claims },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'position-watch.primary',
    why: WHY.claims,
  },
  { from: 'gossip.lan', type: 'lan-members.changed', to: 'position-announcer.lan', why: WHY.own },
  { from: 'gossip.wan', type: 'wan-members.changed', to: 'position-announcer.wan', why: WHY.own },
  { from: 'raft', type: 'leadership.gained', to: 'position-announcer.lan', why: WHY.leads },
  { from: 'raft', type: 'leadership.gained', to: 'position-announcer.wan', why: WHY.leads },
  { from: 'position-announcer.lan', type: 'tags.set', to: 'gossip.lan', why: WHY.tag },
  { from: 'position-announcer.wan', type: 'tags.set', to: 'gossip.wan', why: WHY.tag },
] as const satisfies readonly RouteShape[];
