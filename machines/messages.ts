/**
 * Every message that one actor may send to another, by type. The payload types live with the
 * concern that owns them, in `routes/<concern>.ts`; this table collects them so that `routes.ts`
 * can be checked against it.
 *
 * Facts are named in the past tense (`gateways.changed`), commands in the imperative
 * (`packets.send`). One message carries a batch, never one packet or one log entry.
 */

import type { Reply } from './reply.ts';
import type { AutoConfigMessages } from './routes/auto-config.ts';
import type { ChecksMessages } from './routes/checks.ts';
import type { FederationMessages } from './routes/federation.ts';
import type { FilesMessages } from './routes/files.ts';
import type { GatewayMessages } from './routes/gateway.ts';
import type { GossipMessages } from './routes/gossip.ts';
import type { HttpMessages } from './routes/http.ts';
import type { NodeMessages } from './routes/node.ts';
import type { OwnGatewayMessages } from './routes/own-gateway.ts';
import type { PeeringMessages } from './routes/peering.ts';
import type { ProgramMessages } from './routes/programs.ts';
import type { RaftMessages } from './routes/raft.ts';
import type { RecordMessages } from './routes/records.ts';
import type { ReloadMessages } from './routes/reload.ts';
import type { ReplicationMessages } from './routes/replication.ts';
import type { RpcMessages } from './routes/rpc.ts';
import type { ServerMessages } from './routes/server.ts';
import type { SidecarMessages } from './routes/sidecars.ts';
import type { SiteMessages } from './routes/sites.ts';
import type { SupervisionMessages } from './routes/supervision.ts';

export interface Messages
  extends AutoConfigMessages,
    ChecksMessages,
    FederationMessages,
    FilesMessages,
    GatewayMessages,
    GossipMessages,
    HttpMessages,
    NodeMessages,
    OwnGatewayMessages,
    PeeringMessages,
    ProgramMessages,
    RaftMessages,
    RecordMessages,
    ReloadMessages,
    ReplicationMessages,
    RpcMessages,
    ServerMessages,
    SidecarMessages,
    SiteMessages,
    SupervisionMessages {}

export type { Reply } from './reply.ts';

export type MessageType = keyof Messages;

/**
 * Types of the messages that report a current state. Each is valid until the same sender sends the
 * next one of its type.
 */
export const STATE_REPORTS: ReadonlySet<string> = new Set([
  'absences.changed',
  'closed-ports.changed',
  'contact.changed',
  'coordinates.changed',
  'former-ports.changed',
  'gateway-snapshot.changed',
  'gateway.open',
  'gateway.wanted',
  'gateways.changed',
  'gateways.ready',
  'lan-members.changed',
  'leadership.gained',
  'leadership.lost',
  'links.changed',
  'local-view.changed',
  'members.bar',
  'members.apart',
  'members.exclude',
  'members.watched',
  'primary-path.changed',
  'raft.changed',
  'server-certificate.issued',
  'sidecars.wanted',
  'unmet-ports.changed',
  'unsaved.changed',
  'wan-members.changed',
  'paths.changed',
] satisfies readonly MessageType[]);

/**
 * Types of the messages that a child process may have sent before it learned that their receiver in
 * the agent has ended. Nothing is lost with them: the receiver cancels all requests at its end, and
 * asks for the states again if it is restarted. A replicator reports its own end when a server stops.
 */
export const MAY_CROSS_STOP: ReadonlySet<string> = new Set([
  'copy.reported',
  'gateway.cancel',
  'gateway.failed',
  'gateway.listens',
  'sidecar.cancel',
  'sidecar.changed',
  'sidecar.missed',
] satisfies readonly MessageType[]);

/** A message as an event: its payload with its type. Distributes over a union of types. */
export type Message<T extends MessageType> = T extends MessageType
  ? { readonly type: T } & Messages[T]
  : never;

/** Types of the messages that are questions. */
export type QuestionType = {
  [T in MessageType]: Messages[T] extends { readonly reply: Reply<never> } ? T : never;
}[MessageType];

/** A question without its `reply`, which `ask` adds. */
export type Question<T extends MessageType> = T extends MessageType
  ? { readonly type: T } & Omit<Messages[T], 'reply'>
  : never;

/** The type of a question's answer. */
export type AnswerTo<T extends MessageType> = Messages[T] extends {
  readonly reply: Reply<infer Answer>;
}
  ? Answer
  : never;
