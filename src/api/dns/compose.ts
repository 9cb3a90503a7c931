/** Makes the answer to one question from the records that were prepared for its name and type. */

import { RCODE, TYPE } from '../../wire/dns/constants.ts';
import { authorityRecord, type DnsRecord, type Question } from '../../wire/dns/message.ts';
import { nameOf } from '../../wire/dns/name.ts';
import type { Sharing } from '../../wire/dns/write.ts';
import type { NameServer, Prepared, ServiceAnswer } from './prepared.ts';
import type { DnsSettings } from './settings.ts';
import {
  firstAnswers,
  fitDatagram,
  fitStream,
  type Records,
  type SizeOf,
  UDP_ANSWERS_MAX,
  UDP_BYTES_DEFAULT,
} from './truncate.ts';

/** Approximate numbers of records that fit into the longest message. */
const STREAM_ANSWERS_MAX = 4096;
const STREAM_SERVICES_MAX = 1024;
const NAME_SERVERS_MAX = 3;
/** An alias whose two names are both compressed. */
const RECORD_BYTES_MIN = 14;

export interface Reception {
  readonly question: Question;
  /** Largest datagram that the client accepts; `null` for a client over TCP. */
  readonly datagramBytes: number | null;
}

export interface ComposeDeps {
  readonly settings: DnsSettings;
  readonly random: { uint32(): number };
  /** Unix seconds: the serial number of the zone. */
  readonly nowSeconds: () => number;
  /** Size of an answer with these records. */
  readonly sizeOf: (question: Question, records: Records, sharing: Sharing) => number;
}

export interface Composed extends Records {
  readonly code: number;
  readonly authorities: readonly DnsRecord[];
  readonly cut: boolean;
}

export function compose(deps: ComposeDeps, prepared: Prepared, reception: Reception): Composed {
  if (prepared.kind === 'service') return composeService(deps, prepared, reception);
  if (prepared.kind === 'servers')
    return composeServers(deps, prepared.servers, reception.question.type);
  const { code, answers, additionals, authority } = prepared;
  const authorities = authority === 'named' ? [startOfZone(deps)] : [];
  return { code, answers, additionals, authorities, cut: false };
}

function composeServers(
  deps: ComposeDeps,
  servers: { take(count: number, random: ComposeDeps['random']): readonly NameServer[] },
  type: number,
): Composed {
  const chosen = servers.take(NAME_SERVERS_MAX, deps.random);
  const names = chosen.map(({ record }) => record);
  const additionals = chosen.flatMap(({ addresses }) => addresses);
  const common = { code: RCODE.ok, additionals, cut: false };
  if (type === TYPE.NS) return { ...common, answers: names, authorities: [] };
  return { ...common, answers: [startOfZone(deps)], authorities: names };
}

function composeService(
  deps: ComposeDeps,
  { choices }: ServiceAnswer,
  { question, datagramBytes }: Reception,
): Composed {
  const { type } = question;
  const { settings, random } = deps;
  const wanted =
    type === TYPE.SRV || settings.aRecordLimit === 0 ? Infinity : settings.aRecordLimit;
  const small = datagramBytes !== null && datagramBytes <= UDP_BYTES_DEFAULT;
  const datagramMax = Math.min(UDP_ANSWERS_MAX, settings.udpAnswerLimit);
  const streamMax = type === TYPE.SRV ? STREAM_SERVICES_MAX : STREAM_ANSWERS_MAX;
  const fitsMax = datagramBytes === null ? streamMax : Math.ceil(datagramBytes / RECORD_BYTES_MIN);
  const transportMax = small ? datagramMax : fitsMax;
  const chosen = choices.take(Math.min(wanted, Math.max(transportMax, 1)), random);
  const aliased = type !== TYPE.SRV && chosen[0]?.answers[0]?.type === TYPE.CNAME;
  const used = aliased ? chosen.slice(0, 1) : chosen;
  const all: Records = {
    answers: used.flatMap(({ answers }) => answers),
    additionals: used.flatMap(({ additionals }) => additionals),
  };
  const left = aliased ? 0 : Math.min(choices.size, wanted) - used.length;
  const total = all.answers.length + left;
  const tooMany = small && total > datagramMax;
  const first = tooMany ? firstAnswers(all, datagramMax, all) : all;
  // For too many answers Consul computes the size without name compression, because a resolver may
  // expand the names.
  const sharing = tooMany ? 'whole names' : settings.sharing;
  const sizeOf: SizeOf = (records) => deps.sizeOf(question, records, sharing);
  const fitting =
    datagramBytes === null
      ? fitStream(first, sizeOf)
      : fitDatagram(first, Math.max(datagramBytes, UDP_BYTES_DEFAULT), sizeOf);
  const sent = fitting.answers.length;
  const short = datagramBytes === null ? sent < first.answers.length : sent < total;
  const cut = short && settings.enableTruncate;
  const authorities = sent === 0 && !cut ? [startOfZone(deps)] : [];
  return { code: RCODE.ok, ...fitting, authorities, cut };
}

function startOfZone({ settings, nowSeconds }: ComposeDeps): DnsRecord {
  const { domain, domainName, soa } = settings;
  return authorityRecord(
    { ttl: soa.minimum, name: domainName },
    {
      ...soa,
      nameServer: nameOf(`ns.${domain}`) ?? domainName,
      mailbox: nameOf(`hostmaster.${domain}`) ?? domainName,
      serial: nowSeconds(),
    },
  );
}
