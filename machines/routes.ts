/**
 * The route table: which actor may send which message to which other, and why. Types are derived
 * from it, so that sending an unlisted message does not compile. The console and the README's
 * diagram are drawn from it.
 */

import type { AnswerTo, Message, MessageType, Question, QuestionType } from './messages.ts';
import { AUTO_CONFIG_ROUTES } from './routes/auto-config.ts';
import { CHECKS_ROUTES } from './routes/checks.ts';
import { FEDERATION_ROUTES } from './routes/federation.ts';
import { FILES_ROUTES } from './routes/files.ts';
import { GATEWAY_ROUTES } from './routes/gateway.ts';
import { GOSSIP_ROUTES } from './routes/gossip.ts';
import { HTTP_ROUTES } from './routes/http.ts';
import { NODE_ROUTES } from './routes/node.ts';
import { OWN_GATEWAY_ROUTES } from './routes/own-gateway.ts';
import { PEERING_ROUTES } from './routes/peering.ts';
import { POSITION_ROUTES } from './routes/positions.ts';
import { PROGRAM_ROUTES } from './routes/programs.ts';
import { RAFT_ROUTES } from './routes/raft.ts';
import { RECORD_ROUTES } from './routes/records.ts';
import { RELOAD_ROUTES } from './routes/reload.ts';
import { REPLICATION_ROUTES } from './routes/replication.ts';
import { RPC_ROUTES } from './routes/rpc.ts';
import { SERVER_ROUTES } from './routes/server.ts';
import type { RouteShape } from './routes/shape.ts';
import { SIDECAR_ROUTES } from './routes/sidecars.ts';
import { SITE_ROUTES } from './routes/sites.ts';
import { SUPERVISION_ROUTES } from './routes/supervision.ts';

export type { RouteShape } from './routes/shape.ts';

export const ROUTES = [
  ...SUPERVISION_ROUTES,
  ...GOSSIP_ROUTES,
  ...RAFT_ROUTES,
  ...SERVER_ROUTES,
  ...RPC_ROUTES,
  ...FEDERATION_ROUTES,
  ...REPLICATION_ROUTES,
  ...RECORD_ROUTES,
  ...PEERING_ROUTES,
  ...POSITION_ROUTES,
  ...SITE_ROUTES,
  ...GATEWAY_ROUTES,
  ...OWN_GATEWAY_ROUTES,
  ...HTTP_ROUTES,
  ...CHECKS_ROUTES,
  ...FILES_ROUTES,
  ...PROGRAM_ROUTES,
  ...SIDECAR_ROUTES,
  ...RELOAD_ROUTES,
  ...AUTO_CONFIG_ROUTES,
  ...NODE_ROUTES,
] as const satisfies readonly (RouteShape & { readonly type: MessageType })[];

export type Route = (typeof ROUTES)[number] & RouteShape;

/** The name of every sender. */
export type SenderName = Route['from'];

/** The name of every actor that sends or receives. */
export type ActorName = Route['from'] | Route['to'];

/** Types of the messages that `From` may send to `To`. */
export type Routed<From extends string, To extends string> = Extract<
  Route,
  { from: From; to: To }
>['type'];

/** Actors that `From` may send to. */
export type Receivers<From extends string> = Extract<Route, { from: From }>['to'];

/** What one actor uses to ask questions; the route table decides which are allowed. */
export interface Ask<From extends string> {
  /**
   * Sends a question and waits for its answer. Rejects with the error of the receiver, with an
   * `AskTimeoutError` after `timeoutMs`, or with an `UndeliveredError` when there is no receiver.
   */
  ask<To extends Receivers<From>, T extends Routed<From, To> & QuestionType>(
    to: To,
    question: Question<T>,
    options: { readonly timeoutMs: number },
  ): Promise<AnswerTo<T>>;
}

/** What one actor uses to send; only messages of the route table compile. */
export interface Post<From extends string> extends Ask<From> {
  /** Puts a message into the queue; it is delivered, in order, after the running code has ended. */
  send<To extends Receivers<From>>(to: To, message: Message<Routed<From, To>>): void;
}

/** Names of the actors to which `From` sends messages of type `T`. */
export type ReceiversOf<From extends SenderName, T extends MessageType> = Extract<
  (typeof ROUTES)[number],
  { from: From; type: T }
>['to'];

/** The receivers of `type` from `from`, in the order of the table. */
export function receiversOf<From extends SenderName, T extends MessageType>(
  from: From,
  type: T,
): readonly ReceiversOf<From, T>[] {
  const routes: readonly RouteShape[] = ROUTES;
  return routes
    .filter((route) => route.from === from && route.type === type)
    .map((route) => route.to as ReceiversOf<From, T>);
}
