/** `/v1/agent/expose`, `/v1/agent/reach`: the sidecars that the agent runs itself. */

import { inSentence, mobius } from '../../../base/shell/command.ts';
import {
  findCallToken,
  holdsWithin,
  intentionsTo,
  type SidecarCaller,
  sidecarAccess,
} from '../../../mesh/own/access.ts';
import {
  exposedPlaceViolation,
  isAddressGone,
  isSameListener,
  listenerPlaceViolation,
} from '../../../mesh/own/addresses.ts';
import { exposedPortNotes, reachedPortNotes } from '../../../mesh/own/localhost.ts';
import { type LoopEnd, loopViolation } from '../../../mesh/own/loop.ts';
import {
  exposedRegistration,
  type RegisteredSidecar,
  reachId,
  reachRegistration,
  registeredSidecars,
  withOwner,
} from '../../../mesh/own/registrations.ts';
import { takenSocket } from '../../../mesh/own/sockets.ts';
import {
  chooseFrom,
  exposedSourceViolation,
  missingSourceViolation,
} from '../../../mesh/own/sources.ts';
import { UPSTREAM_HOST } from '../../../mesh/proxy/settings.ts';
import { walkCall } from '../../../mesh/troubleshoot/call.ts';
import {
  callersViolation,
  type HostToken,
  ownNameViolation,
  serviceNameViolation,
} from '../../../model/acl/host-access.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import {
  ADDRESS_GONE,
  ALL_SERVICES,
  CallHop,
  Exposure,
  followedGroup,
  isSocket,
  MadeSidecar,
  OwnSidecar,
  placeArgument,
  Reach,
} from '../../../model/catalog/own-sidecar.ts';
import { type CallEnds, problemOfCall } from '../../../model/federation/declared-calls.ts';
import { intentionsDefault } from '../../../model/intention/default.ts';
import { allowedCallers, intentionFor } from '../../../model/intention/enforced.ts';
import { list } from '../../../model/json/output.ts';
import { inputOf } from '../../../model/json/record-input.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { CLAIMED } from '../../../model/remedy.ts';
import { ONLY_READS, phrase } from '../../../rpc/effect.ts';
import { OPERATOR_CALL_HEALTH } from '../../../rpc/methods/overview.ts';
import type { HttpContext } from '../context.ts';
import type { AllRoutes } from '../inner-read.ts';
import { badRequest, HttpError, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { ownApiClient } from '../own-api.ts';
import { flag, text } from '../parameters.ts';
import { changesByBody, changesNamed } from '../request-trace.ts';
import { decodedBody } from './body.ts';
import { findCallerAddresses } from './own-sidecar-addresses.ts';
import { callerOf, SIDECAR_RIGHTS } from './own-sidecar-callers.ts';
import { chooseCheck, findInstance } from './own-sidecar-instances.ts';
import { type Granted, takeBackPermit } from './own-sidecar-leftovers.ts';
import { onBehalfOf, sidecarNotes } from './own-sidecar-notes.ts';
import { chooseOrigin, omitDeniedCallers, requireUnused } from './own-sidecar-origins.ts';
import {
  missingPlaceNotes,
  notesOf,
  ownHub,
  peerCallerNotes,
  placeNamed,
  redirectionNotes,
  withOwnSiteLocal,
} from './own-sidecar-places.ts';
import { freeSidecarPort, inTurn, portProblem } from './own-sidecar-ports.ts';
import {
  endFormerCallers,
  findSidecar,
  hostOf,
  removedJson,
  removeExposed,
  removeReach,
  revokePermit,
} from './own-sidecar-removal.ts';
import { otherHost, requireControl, requireNearOrKnown } from './own-sidecar-rights.ts';
import { withStatus } from './permits.ts';

/** The answer waits this long for the sidecar, so that the next command can use it. */
const LISTEN_MS = 10_000;
const CHECKS_MS = 1_000;
const ORIGIN = { origin: text('Only the agent sets this, for a block of its configuration.') };

const sidecarsJson = list(jsonOf(OwnSidecar));
const madeJson = jsonOf(MadeSidecar);
const hopsJson = list(jsonOf(CallHop));
const [exposureInput, reachInput] = [inputOf(Exposure), inputOf(Reach)];

export function ownSidecarRoutes(all: AllRoutes) {
  return routesOf(
    {
      'GET /v1/agent/sidecars': {
        says: 'Lists the ports that the agent exposes, and the services that it reaches.',
        effect: ONLY_READS,
        reply: sidecarsJson,
        async handler(http, context) {
          await callerOf(http, context);
          const found = registeredSidecars(context.local.view());
          return jsonAnswer(sidecarsJson.text(found.map((one) => shown(context, one))));
        },
      },
      'PUT /v1/agent/expose/{service}': {
        says: 'Makes a port of this host a service of the mesh; with `Host` and operator:write, that of another address, or the unix socket with that path.',
        effect: changesByBody(exposureInput, (body, name) =>
          phrase('service', name, body?.Host, body?.Port),
        ),
        body: exposureInput,
        reply: madeJson,
        handler: expose,
      },
      'DELETE /v1/agent/expose/{service}': {
        says: 'Removes an exposed service with its sidecar, and with its last instance the intentions of `Allow`. If the reply has `IsUnfinished`, these may stay until you repeat the request.',
        effect: changesNamed('service'),
        parameters: ORIGIN,
        reply: removedJson,
        handler: removeExposed,
      },
      'PUT /v1/agent/reach/{port}': {
        says: 'Makes a port of 127.0.0.1 lead to a service; with `Host` and operator:write, that of another address. With the port 0, `Host` is the path of a unix socket. With the `Service` `*`, the port is a proxy for all services.',
        effect: changesByBody(reachInput, (body, port) =>
          phrase('port', port, body && `to ${body.Service} as ${body.As}`),
        ),
        body: reachInput,
        reply: madeJson,
        handler: reach,
      },
      'DELETE /v1/agent/reach/{port}': {
        says: 'Closes a port that leads to a service. A socket, or a port whose number another address had first, is named by its ID without `reach-`.',
        effect: changesNamed('port'),
        parameters: ORIGIN,
        reply: removedJson,
        handler: removeReach,
      },
      'GET /v1/agent/troubleshoot/{service}': {
        says: 'Tries a call of a service, and lists its hops up to the one that fails.',
        effect: ONLY_READS,
        parameters: {
          existing: flag('Refuse a caller that has no port on this host.'),
          as: text('The calling service.'),
          in: text('The datacenter of the called one; the nearest unless given.'),
        },
        reply: hopsJson,
        handler: (http, context, name) => troubleshoot(all, http, context, name),
      },
    },
    SIDECAR_RIGHTS,
  );
}

function refuse(...violations: readonly (string | undefined)[]): void {
  const found = violations.find((one) => one !== undefined);
  if (found !== undefined) throw badRequest(found);
}

function refuseLoop({ local, agent }: HttpContext, added: LoopEnd): void {
  refuse(loopViolation(added, registeredSidecars(local.view()), agent.own.datacenter));
}

function shown(context: HttpContext, { token: _, ...one }: RegisteredSidecar): OwnSidecar {
  const { sidecars } = context;
  const isGone = sidecars !== undefined && isAddressGone(sidecars.world.network, one);
  const state = isGone ? ADDRESS_GONE : (sidecars?.states().get(one.ID) ?? 'no certificate');
  const local = context.local.view().checks.get(one.Instance ? '' : `service:${one.Service}`);
  const check = local?.check;
  const isEmpty = state === 'listening' && one.Kind === 'expose' && check?.Status === 'critical';
  const failure = check?.Type === 'http' ? 'check fails' : 'nothing at the port';
  const IsUnchecked =
    one.Kind === 'expose' &&
    one.Instance === '' &&
    (local === undefined || local.isAssumed === true);
  return { ...one, IsUnchecked, State: isEmpty ? failure : state };
}

async function expose(http: HttpRequest, context: HttpContext, Service: string) {
  const note = sidecarNotes(http, context);
  const caller = await callerOf(http, context);
  requireNearOrKnown(http, caller);
  const body = await decodedBody(http, exposureInput);
  const { IsUdp, Check: chosen } = body;
  refuse(ownNameViolation(Service), callersViolation(body.Allow ?? []));
  const is = ({ Kind, As }: OwnSidecar) => Kind === 'expose' && As === Service;
  const known = findSidecar(context, is);
  // The hub's list exposes what is offered, and never a service that a program has registered.
  const {
    Host: given,
    Port,
    Instance,
  } = body.Offers ? { ...body, Instance: '' } : findInstance(context, { Service, ...body }, known);
  const Host = otherHost(http, caller, given);
  const place = { Host, Port, IsUdp };
  refuse(exposedPlaceViolation(place));
  const named = await withOwnSiteLocal(context, body.Allow ?? []);
  refuseLoop(context, { Kind: 'expose', Service, Datacenter: '', ...place });
  const host = hostOf(context);
  const Check = chooseCheck(chosen, { Instance, ...place }, known);
  const From = chooseFrom(body.From, Host, known);
  const ProxyProtocol = body.ProxyProtocol ?? known?.ProxyProtocol ?? false;
  const Offers = body.Origin ? body.Offers : (known?.Offers ?? '');
  const settings = { Check, From, ProxyProtocol, Offers, ...place };
  refuse(exposedSourceViolation(settings, known?.From));
  refuse(missingSourceViolation(host.world.network, settings));
  const Origin = chooseOrigin(known, settings, body.Origin);
  const exposed = { Service, Origin, Instance, ...settings };
  const Allow = body.Origin
    ? await omitDeniedCallers(context, caller.token, Service, named)
    : named;
  const Notes = [
    ...(IsUdp ? [] : await exposedPortNotes(host.world.network, { Service, Host, Port })),
    ...(await peerCallerNotes(context, caller.token, Allow)),
  ];
  if (known === undefined) {
    requireUnused(context, ...(Instance ? [] : [Service]), `${Service}-sidecar-proxy`);
    // Without a port, no permit and no intention is written.
    await inTurn(host, () => freeSidecarPort(context, host, Port));
    const isBlock = body.Origin !== '';
    await endFormerCallers(http, context, caller, { name: Service, allowed: Allow, isBlock });
  }
  const kind = {
    IsBlock: body.Origin !== '',
    DeviceOrigin: followedGroup(body.Origin) && body.Origin,
  };
  const allowed = { callers: Allow, kind };
  const access = await sidecarAccess(onBehalfOf(http, context), caller, Service, allowed).catch(
    withStatus,
  );
  await inTurn(host, async () => {
    const port =
      findSidecar(context, is)?.SidecarPort ?? (await freeSidecarPort(context, host, Port));
    const at = { address: host.bindAddress, port };
    await context.local.registerService(
      withOwner(exposedRegistration(exposed, at, access.SecretID), caller, access),
      'replace',
    );
  }).catch(cleanUp(http, context, { Service, access, Allow }));
  await host.unfinished.delete(Service);
  note(
    { Kind: 'expose', As: Service, Service, Datacenter: '', ...place },
    { allow: Allow, check: chosen, from: body.From, proxyProtocol: body.ProxyProtocol },
  );
  const intentions = await intentionsTo(context, access.SecretID, Service);
  const Callers = allowedCallers(intentions, intentionsDefault(context));
  const { Addresses, notes } = await findCallerAddresses(
    context,
    access.SecretID,
    exposed,
    Callers,
  );
  return answer(context, is, access, { Callers, Addresses, Notes: [...Notes, ...notes] });
}

async function reach(http: HttpRequest, context: HttpContext, digits: string) {
  const note = sidecarNotes(http, context);
  const caller = await callerOf(http, context);
  const Port = /^\d+$/.test(digits) ? Number(digits) : 0;
  const body = await decodedBody(http, reachInput);
  const { As, Service, Datacenter: named, Host: given, IsUdp } = body;
  const Host = otherHost(http, caller, given);
  refuse(listenerPlaceViolation({ Host, Port, IsUdp, Service }));
  const isForAll = Service === ALL_SERVICES && named === '';
  refuse(ownNameViolation(As), isForAll ? undefined : serviceNameViolation(Service));
  const host = hostOf(context);
  const { Datacenter, peer } = await placeNamed(context, caller.token, named);
  const wanted = { As, Service, Datacenter, IsPeer: peer !== undefined, Host, Port, IsUdp };
  const is = (one: OwnSidecar) => one.Kind === 'reach' && isSameListener(one, wanted);
  const chooseId = () =>
    findSidecar(context, is)?.ID ??
    reachId(wanted, (id) => findSidecar(context, ({ ID }) => ID === id) !== undefined);
  const what = isSocket(Host) ? 'path' : 'port';
  const known = findSidecar(context, is);
  const Origin = chooseOrigin(known, wanted, body.Origin);
  if (known === undefined) {
    requireUnused(context, chooseId());
    const problem = await (isSocket(Host)
      ? takenSocket(host.world.network, Host)
      : portProblem(host, Host || UPSTREAM_HOST, Port, IsUdp));
    if (problem !== undefined) throw new HttpError(409, `${problem}. Choose another ${what}.`);
  } else if (known.As !== As || known.Service !== Service || known.Host !== Host) {
    const remove = inSentence(mobius('reach', { remove: true }, placeArgument(known)));
    const use = `${isSocket(Host) ? 'The socket' : 'Port'} ${placeArgument(known)} leads to ${known.Service}, as ${known.As}`;
    throw new HttpError(409, `${use}. Choose another ${what}, or first run ${remove}.`);
  }
  refuseLoop(context, { Kind: 'reach', ...wanted });
  const ofPort =
    known === undefined
      ? await reachedPortNotes(host.world.network, wanted)
      : redirectionNotes(known, wanted);
  const access = await sidecarAccess(onBehalfOf(http, context), caller, As).catch(withStatus);
  const made = ({ Notes = [], ...more }: Partial<MadeSidecar>) => {
    const all = [...ofPort, ...(Notes ?? [])];
    return answer(context, is, access, { ...more, ...(all.length > 0 && { Notes: all }) });
  };
  await inTurn(host, () =>
    context.local.registerService(
      withOwner(
        reachRegistration({ Origin, ...wanted }, access.SecretID, chooseId()),
        caller,
        access,
      ),
      'replace',
    ),
  ).catch(cleanUp(http, context, { Service: As, access, Allow: [] }));
  note({ Kind: 'reach', ...wanted }, { allow: [] });
  if (isForAll) return made({});
  // The intentions of a site or a peer are its own.
  if (peer !== undefined) return made({ Notes: notesOf(peer) });
  const Notes = Datacenter === '' ? await missingPlaceNotes(context, access.SecretID, wanted) : [];
  if (Notes.length > 0) return made({ Notes });
  // A token of the caller need not read them.
  const intentions = await intentionsTo(context, access.SecretID, Service).catch(() => undefined);
  const deciding = intentions && intentionFor(intentions, { Name: As, Peer: '' });
  const Denied =
    intentions !== undefined && (deciding?.Action ?? intentionsDefault(context)) !== 'allow';
  return made({ Denied });
}

async function answer(
  context: HttpContext,
  is: (one: OwnSidecar) => boolean,
  { Policy, AccessorID }: HostToken,
  more: Partial<MadeSidecar>,
) {
  const now = (): OwnSidecar => {
    const found = findSidecar(context, is);
    if (found === undefined) throw new HttpError(409, 'another request has removed it meanwhile');
    return shown(context, found);
  };
  // The agent opens its declared ports one after the other, and none should wait for another.
  if (now().Origin === '') {
    await holdsWithin(context.clock, LISTEN_MS, () => now().State !== 'no certificate');
    await holdsWithin(context.clock, CHECKS_MS, () => now().State === 'listening');
  }
  return jsonAnswer(madeJson.text(MadeSidecar.of({ Sidecar: now(), Policy, AccessorID, ...more })));
}

/** Handles the failure of a registration. A permit stays if a sidecar has come to use it. */
function cleanUp(http: HttpRequest, context: HttpContext, granted: Omit<Granted, 'node'>) {
  const revoke = async () =>
    findSidecar(context, ({ As }) => As === granted.Service) === undefined &&
    (await revokePermit(http, context, granted.Service)) !== 'kept';
  const { node } = context.agent.own;
  return (error: unknown) => takeBackPermit(error, { node, ...granted }, revoke);
}

async function troubleshoot(
  all: AllRoutes,
  http: HttpRequest,
  context: HttpContext,
  Service: string,
) {
  const caller = await callerOf(http, context);
  const As = http.query.get('as');
  refuse(serviceNameViolation(As), serviceNameViolation(Service));
  const { world } = hostOf(context);
  const { Datacenter, peer } = await placeNamed(context, caller.token, http.query.get('in'));
  const own = registeredSidecars(context.local.view()).filter((one) => one.As === As);
  const ports = own.filter(
    (one) => one.Kind === 'reach' && one.Service === Service && one.Datacenter === Datacenter,
  );
  const sidecar = ports[0] ?? own[0];
  if (sidecar !== undefined) requireControl(caller, sidecar);
  else if (http.query.has('existing')) throw badRequest(`no port of this host calls as ${As}`);
  const agentToken = context.acls?.tokens.secret('agent') ?? '';
  // Without a permit, the first hop fails with the caller's token, and names the remedy.
  const token =
    sidecar?.token ??
    (await findCallToken(context, caller, As, agentToken).catch(() => caller.token));
  const client = ownApiClient({ table: all(), context }, token);
  const hops = await walkCall(
    { world, client, ...context.agent.own, byDefault: intentionsDefault(context) },
    {
      As,
      Service,
      Datacenter,
      peer,
      hub: Datacenter === '' ? await ownHub(context) : '',
      ports: ports.map((one) => shown(context, one)),
    },
  );
  const call = { Source: As, Service, Place: Datacenter };
  const known =
    peer && hops.at(-1)?.OK === false ? await askWhyRefused(context, caller, call) : undefined;
  return jsonAnswer(hopsJson.text(known ? [...hops.slice(0, -1), known] : hops));
}

/** Asks the leader why a call across a site's link is refused. The closed connection gives no reason. */
async function askWhyRefused(
  { rpc, agent }: HttpContext,
  { token: Token }: SidecarCaller,
  call: CallEnds,
): Promise<CallHop | undefined> {
  const request = DCSpecificRequest.of({ Datacenter: agent.own.datacenter, Token });
  // Without an answer, the hop that has failed is all that is known.
  const all = await rpc.call(OPERATOR_CALL_HEALTH, request).catch(() => []);
  const Problem = problemOfCall(all, call);
  const isRefused = ['calls.refused', 'calls.suspended'].includes(Problem?.Kind ?? '');
  if (!Problem || !(isRefused || Problem.Fields?.[CLAIMED])) return undefined;
  const { Cause: Text, Remedy, RemedyParts } = Problem;
  return CallHop.of({ Hop: 'service', OK: false, Text, Remedy, RemedyParts });
}
