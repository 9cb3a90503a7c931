/**
 * Turns the probed connections of a survey into the findings of `federation explain`, step by step:
 * addresses, TCP, gateways, TLS, a call, and large packets.
 */

import { isIP } from 'node:net';
import { sameValue } from '../../base/same-value.ts';
import { mobius, runAt } from '../../base/shell/command.ts';
import { advice } from '../../base/shell/remedy.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import type { PathProbe, Survey } from '../../model/federation/federation-explain.ts';
import { type ConnectResult, decodeNotes, type GatewayNote } from '../../wire/wanfed/inquiry.ts';
import { TlsError, type TlsFailure } from '../../world/errors.ts';
import { reportOfSurvey } from '../paths/view.ts';
import type { Rank } from '../problems/consequences.ts';
import { HOPS, type Hop } from '../problems/declaration.ts';
import { type Fault, fault as faultOf } from '../problems/found.ts';
import { explainRemedy } from '../problems/remedies.ts';
import { certificateText, trustFault } from './certificate-findings.ts';
import { faultOfDial } from './fault.ts';
import type { Dialed } from './fault.types.ts';
import { type Failure, type Finding, failed, note, ok } from './findings.ts';
import { addressesOf, connectFault, traceFault, troubleFault } from './path-faults.ts';
import { LARGE_BYTES } from './probe.ts';
import { isUnanswered, type Trace } from './trace.ts';

/** Whether a server has answered a call on this path. */
export function isAnswered({ Failed }: PathProbe): boolean {
  return Failed === '' || Failed === 'large-packet';
}

function isUsual({ Source }: PathProbe): boolean {
  return Source === 'catalog' || Source === 'WAN pool';
}

export function pathFindings(survey: Survey): readonly Finding[] {
  const any = survey.Probes.filter(({ Node }) => Node === '');
  const [usual, direct] = [any.filter(isUsual), any.filter((probe) => !isUsual(probe))];
  const works = usual.some(isAnswered);
  // Until its gateways have a route, a secondary depends on dialing the primary's itself.
  const routeless = usual.every((probe) => failureOf(probe, survey)?.rank === 'unknown-route');
  const isNeeded = routeless && !direct.some(isAnswered);
  const shown = usual.length === 0 ? direct.find(isAnswered) : undefined;
  const named = survey.Probes.filter(({ Node }) => Node !== '');
  const partial = (finding: Finding): Finding =>
    finding.status === 'failed' && works && finding.rank === 'path'
      ? { ...finding, rank: 'partial' }
      : finding;
  return [
    ...usual.flatMap((probe) => probeFindings(probe, survey)).map(partial),
    ...direct.flatMap((probe) =>
      isNeeded || probe === shown ? probeFindings(probe, survey) : [spareFinding(probe)],
    ),
    ...named.map((probe) => partial(serverFinding(probe, survey))),
  ];
}

function spareFinding(probe: PathProbe): Finding {
  const { Via, Source, Error: error } = probe;
  if (isAnswered(probe))
    return ok('address', `${Via}, from ${Source}, also answers the server directly`);
  return note('address', `${Via}, from ${Source}, does not answer the server directly: ${error}`);
}

function serverFinding(probe: PathProbe, survey: Survey): Finding {
  const failure = failureOf(probe, survey);
  if (failure === undefined) return ok('call', `${probe.Node} answers in ${msText(probe.CallMs)}`);
  const cause = `${probe.Node} in ${survey.To} cannot be called. ${failure.fault.cause}`;
  return failed(failure.rank, { ...failure.fault, cause });
}

function msText(ms: number): string {
  return `${Math.max(1, Math.round(ms))} ms`;
}

/** A line for each hop that the probe has passed, then its failure. */
function probeFindings(probe: PathProbe, survey: Survey): readonly Finding[] {
  const { Via, Source, Resolved, Certificate, Peer } = probe;
  const { host } = splitHostPort(Via);
  const owner = Source === 'catalog' ? survey.Self.Datacenter : survey.To;
  const role = Source === 'WAN pool' ? 'server' : 'gateway';
  const failure = failureOf(probe, survey);
  const lines = [
    ok(
      'address',
      `${Via}, a ${role} of ${owner}, from ${Source === 'primary_gateways' ? '' : 'the '}${Source}`,
    ),
    ...(isIP(host) === 0 ? [ok('resolve', `${host} is ${Resolved.join(', ')}`)] : []),
    ok('tcp', `${Via} accepts a connection`),
  ];
  const later = [
    Certificate === null ? note('tls', 'not used') : ok('tls', certificateText(Certificate)),
    ok('call', `${Peer?.Node ?? `a server of ${survey.To}`} answers in ${msText(probe.CallMs)}`),
    ok('large-packet', `${LARGE_BYTES / 1024} kB pass${Peer === null ? '' : ' both ways'}`),
  ];
  const isPassed = ({ hop }: Finding): boolean =>
    probe.Failed === '' || HOPS.indexOf(hop as Hop) < HOPS.indexOf(probe.Failed as Hop);
  return [
    ...lines.filter(isPassed),
    ...(role === 'gateway' && isPassed(ok('gateway', '')) ? gatewayFindings(probe, survey) : []),
    ...later.filter(isPassed),
    ...(failure === undefined ? [] : [failure]),
  ];
}

function dialedOf(probe: PathProbe, { Self, To, Gateways, Way }: Survey): Dialed {
  return {
    from: Self.Datacenter,
    to: To,
    via: probe.Via,
    local: probe.Source === 'catalog' ? [probe.Via] : [],
    remote: Gateways.map(({ Wan }) => Wan),
    renews: Self.Renews,
    way: reportOfSurvey(To, Way),
  };
}

function traceOf({ Notes, NotesEnd }: PathProbe): Trace {
  const end = (['silent', 'tls', 'other'] as const).find((one) => one === NotesEnd) ?? 'closed';
  return { notes: decodeNotes(Notes ?? new Uint8Array(0)).notes, end };
}

/** What the gateways have said, as far as the inquiry has passed them. */
function gatewayFindings(probe: PathProbe, survey: Survey): readonly Finding[] {
  const { notes } = traceOf(probe);
  if (notes.length === 0) {
    return [note('gateway', 'gives no reasons: it is an Envoy or another proxy')];
  }
  const dialed = dialedOf(probe, survey);
  return notes.flatMap((said, at) => {
    const connected = said.attempts.filter(({ result }) => result === 'connected');
    if (connected.length === 0) return [];
    const relays = dialed.way?.relays.join(' and ') || 'a relay';
    const datacenter = { source: dialed.from, target: dialed.to, other: relays }[said.place];
    if (said.way !== undefined) {
      const how =
        said.way === 'tunnel' ? 'a tunnel' : said.place === 'source' ? relays : 'another relay';
      const detour = at === 0 && dialed.way?.problem ? [note('route', dialed.way.problem)] : [];
      return [
        ...detour,
        ok('route', `the gateway of ${datacenter} reaches ${dialed.to} through ${how}`),
      ];
    }
    const trouble = troubleFault(said.trouble, datacenter);
    const addresses = connected.flatMap(({ tag }) => addressesOf(tag, dialed.remote)).sort();
    const reached =
      said.route === 'to-servers'
        ? `${connected.length} of ${said.attempts.length} servers`
        : `${dialed.to} at ${addresses.join(', ') || 'an address that is no longer published'}`;
    return [
      ...(trouble === undefined ? [] : [failed('gateway', trouble)]),
      ok('route', `the gateway of ${datacenter} reaches ${reached}`),
      ...lostGateways(said, notes.slice(0, at), probe, survey),
    ];
  });
}

/** Gateways of the other datacenter that do not connect while another one does. */
function lostGateways(
  said: GatewayNote,
  before: readonly GatewayNote[],
  probe: PathProbe,
  survey: Survey,
): readonly Finding[] {
  const attempts = said.attempts.filter(({ result }) => result !== 'connected');
  if (said.route !== 'to-gateways' || attempts.length === 0) return [];
  const trace = { notes: [...before, { ...said, attempts }], end: 'closed' } as const;
  return [failed('partial', traceFault(trace, 'closed', dialedOf(probe, survey)))];
}

function failureOf(probe: PathProbe, survey: Survey): Failure | undefined {
  if (probe.Failed === '') return undefined;
  const trust = trustFault(probe, survey.Self, survey.To);
  if (trust !== undefined) return failed('trust', trust);
  const fault = observedFault(probe, survey);
  const exact = isUsual(probe) ? refined(fault, probe, survey) : fault;
  return failed(rankOf(exact), exact);
}

function rankOf({ id }: Fault): Rank {
  if (id === 'packet.lost') return 'large-packet';
  return id === 'route.unknown-datacenter' ? 'unknown-route' : 'path';
}

function observedFault(probe: PathProbe, survey: Survey): Fault {
  const dialed = dialedOf(probe, survey);
  const { from, to } = dialed;
  const { Failed, Failure: failure, Via, Error: error } = probe;
  if ((Failed === 'large-packet' || Failed === 'call') && failure === 'timeout') {
    // The first call follows the caller's certificate, which may already fill a packet.
    const passes = Failed === 'call' ? 'handshake' : 'calls';
    return faultOf('packet.lost', { datacenter: from, from, to, passes });
  }
  if (probe.Source === 'WAN pool' && Failed === 'tcp') {
    return { ...faultOf('server.down', { datacenter: to, from, via: Via, error }), hop: 'tcp' };
  }
  if (Failed === 'resolve') return connectFault('unresolved', dialed);
  if (Failed === 'tcp') return connectFault(failure as ConnectResult, dialed);
  if (Failed === 'tls' && isUnanswered(failure)) return traceFault(traceOf(probe), failure, dialed);
  const fault = faultOfDial(
    Failed === 'tls' ? new TlsError(failure as TlsFailure, error) : new Error(error),
    dialed,
  );
  if (!sameValue(fault.remedy, explainRemedy(dialed))) return fault;
  return {
    ...fault,
    remedy: advice`Read the logs of the servers of ${to} (${runAt({ datacenter: to }, mobius('monitor'))}), and restart one that hangs.`,
  };
}

/** Uses the federation state and the other probes to find out why a gateway is not reached. */
function refined(fault: Fault, probe: PathProbe, survey: Survey): Fault {
  if (!/^(tcp|proxy|name)\./.test(fault.id)) return fault;
  const { Self, To: to, Gateways, Probes } = survey;
  const from = Self.Datacenter;
  const exposing = Gateways.filter(({ ExposesServers }) => ExposesServers);
  const direct = Probes.filter((other) => !isUsual(other));
  const fallback = direct.find((other) => isAnswered(other) && !isPublished(other, survey));
  const published = exposing.map(({ Wan }) => Wan).join(' and ');
  if (Gateways.length > 0 && exposing.length === 0)
    return troubleFault('not-exposing', to) ?? fault;
  if (exposing.length === 0) return fault;
  if (exposing.every(({ Blocked }) => Blocked)) return troubleFault('no-servers', to) ?? fault;
  if (exposing.every(({ Critical }) => Critical)) {
    const all = { published: exposing.map(({ Wan }) => Wan), isOnly: exposing.length === 1 };
    return { ...faultOf('gateway.down', { datacenter: to, seen: 'remote', ...all }), hop: 'tcp' };
  }
  const isWanDead = !direct.some((other) => isAnswered(other) && isPublished(other, survey));
  if (fallback !== undefined && isWanDead && fault.id !== 'name.unresolved') {
    return faultOf('address.wrong-wan', { datacenter: to, from, published, address: fallback.Via });
  }
  const seen = fault.id.startsWith('proxy.') ? fromOutside(fault, probe, survey) : fault;
  const isLost = seen.id === 'tcp.silent' || seen.id === 'tcp.unreachable';
  if (!isLost || exposing.some(({ HasWan }) => HasWan)) return seen;
  return faultOf('address.no-wan', { datacenter: to, from, lan: published });
}

function isPublished({ Via, Resolved }: PathProbe, { Gateways }: Survey): boolean {
  const { port } = splitHostPort(Via);
  const same = [Via, ...Resolved.map((address) => `${address}:${port}`)];
  return Gateways.some(({ Wan }) => same.includes(Wan));
}

/**
 * The local gateway gives no reasons, so the server has dialed the remote ones itself. Its result
 * is used only if it fits the gateway's, because a firewall may treat the two hosts differently.
 */
function fromOutside(fault: Fault, probe: PathProbe, survey: Survey): Fault {
  if (traceOf(probe).notes.length > 0) return fault;
  const direct = survey.Probes.filter((other) => !isUsual(other) && isPublished(other, survey));
  const answered = direct.find(isAnswered);
  if (answered !== undefined) {
    const cause = `${fault.cause} The server itself reaches ${survey.To} at ${answered.Via}.`;
    return { ...fault, cause };
  }
  const isSilent = ({ Failure }: PathProbe): boolean => Failure === 'timeout';
  const fitting = direct.find((other) => isSilent(other) === isSilent(probe));
  return fitting === undefined ? fault : observedFault(fitting, survey);
}
