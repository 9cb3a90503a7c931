/** `/v1/operator/federation/invitations`: creates, lists and revokes invitations. */

import { textOf } from '../../../base/errors/text.ts';
import { durationComplaint, parseGoDurationMs } from '../../../base/go/duration.ts';
import {
  CONFLICTS,
  NO_SUCH_INVITATION,
  wishComplaint,
} from '../../../federation/joining/wishes.ts';
import {
  type InvitationStatus,
  type InviteReply,
  InviteRequest,
  RevokeRequest,
} from '../../../model/invitation.ts';
import { list, object, str } from '../../../model/json/output.ts';
import * as method from '../../../rpc/methods/invitation.ts';
import type { HttpContext } from '../context.ts';
import {
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import type { Route } from '../router.ts';
import { writeFields } from './operator.ts';
import { plainRequest } from './status.ts';

const PATH = '/v1/operator/federation/invitations';

const OF_EARLIER_RELEASE = 'this server does not support the field';

export const INVITATION_ROUTES: readonly Route<HttpContext>[] = [
  {
    path: PATH,
    methods: ['GET', 'PUT', 'DELETE'],
    handler: (http, context) => invitations(http, context).catch(withStatus),
  },
];

const STATUS_FIELDS = {
  ID: str,
  Kind: str,
  Name: str,
  State: str,
  ExpiresAt: str,
  UsedBy: str,
  MadeBy: str,
  EndsWith: list(str),
};
const statusJson = object<InvitationStatus>(STATUS_FIELDS);
const statusesJson = list(statusJson);
const replyJson = object<InviteReply>({ ...STATUS_FIELDS, Invitation: str, Servers: list(str) });

async function invitations(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const { rpc } = context;
  if (http.method === 'GET') {
    const all = await rpc.call(method.INVITATION_LIST, plainRequest(http, context), http.signal);
    return jsonAnswer(statusesJson.text(all));
  }
  if (http.method === 'DELETE') {
    const request = RevokeRequest.of({ ...writeFields(http, context), ID: required(http, 'id') });
    return jsonAnswer(
      statusJson.text(await rpc.call(method.INVITATION_REVOKE, request, http.signal)),
    );
  }
  const Kind = http.query.get('kind') || 'datacenter';
  const wish = { Kind, Name: required(http, 'name'), LifeMs: lifeMs(http.query.get('ttl')) };
  const complaint = wishComplaint(wish);
  if (complaint !== undefined) throw prefixedBadRequest(complaint);
  const From = context.agent.own.datacenter;
  const request = InviteRequest.of({ ...writeFields(http, context), ...wish, From });
  const invite = Kind === 'datacenter' ? method.INVITE_DATACENTER : method.INVITE_NODE;
  const reply = await rpc.call(invite, request, http.signal).catch((error: unknown) => {
    if (!textOf(error).includes(OF_EARLIER_RELEASE)) throw error;
    return rpc.call(invite, { ...request, From: '' }, http.signal);
  });
  return jsonAnswer(replyJson.text(reply));
}

function withStatus(error: unknown): never {
  if (error instanceof HttpError) throw error;
  const text = textOf(error);
  if (text.includes(NO_SUCH_INVITATION)) throw new HttpError(404, text);
  if (Object.values(CONFLICTS).some((part) => text.includes(part))) throw new HttpError(409, text);
  throw error;
}

function required(http: HttpRequest, name: string): string {
  const value = http.query.get(name);
  if (value === '') throw prefixedBadRequest(`Must specify ?${name}`);
  return value;
}

function lifeMs(text: string): number {
  if (text === '') return 0;
  const ms = parseGoDurationMs(text);
  if (ms === null) throw prefixedBadRequest(`ttl: ${durationComplaint(text)}`);
  if (ms <= 0) throw prefixedBadRequest(`ttl must be positive, got ${text}`);
  return Math.ceil(ms);
}
