/** What Envoy refuses in the conditions for requests, in their changes, and in load balancers. */

import type { LoadBalancer, ServiceRoute } from '../config-entry-routing.ts';
import {
  type HeaderChanges,
  headerChangesComplaint,
  type WithHeaderChanges,
} from '../header-changes.ts';
import type { HeaderRule } from '../http-match-rules.ts';
import type { IntentionPermission } from '../intention.ts';
import { expressionComplaint } from './expression.ts';
import { formatComplaint } from './format.ts';
import { about, aboutEach, type Complaint, lineComplaint, shown } from './values.ts';

/** The limits are those in the descriptions of Envoy's messages. */
const HEADER_BYTES_MAX = 16_384;
const ADDED_HEADERS_MAX = 1_000;
const PARAMETER_BYTES_MAX = 1_024;
const RING_SIZE_MAX = 8_388_608;
const RING_SIZE_DEFAULT_MIN = 1_024;

interface Conditions {
  readonly PathRegex: string;
  readonly Header: readonly HeaderRule[] | null;
}

export function permissionComplaint({ HTTP }: IntentionPermission): Complaint {
  return about('.HTTP', HTTP && conditionsComplaint(HTTP));
}

function conditionsComplaint({ PathRegex, Header }: Conditions): Complaint {
  return (
    about('.PathRegex', expressionComplaint(PathRegex)) ??
    aboutEach('.Header', Header, (test) => testComplaint(test, HEADER_BYTES_MAX))
  );
}

function testComplaint(
  { Name, Regex }: Pick<HeaderRule, 'Name' | 'Regex'>,
  nameBytesMax: number,
): Complaint {
  if (Name === '') return '.Name is required';
  return (
    about('.Name', lineComplaint(Name, nameBytesMax)) ?? about('.Regex', expressionComplaint(Regex))
  );
}

export function routeComplaint({ Match, Destination: to }: ServiceRoute): Complaint {
  const http = Match?.HTTP ?? null;
  const matching =
    http &&
    (conditionsComplaint(http) ??
      aboutEach('.QueryParam', http.QueryParam, (one) => testComplaint(one, PARAMETER_BYTES_MAX)));
  const changing =
    to && (about('.PrefixRewrite', lineComplaint(to.PrefixRewrite)) ?? headersComplaint(to));
  return about('.Match.HTTP', matching) ?? about('.Destination', changing);
}

export function headersComplaint(place: WithHeaderChanges): Complaint {
  return (
    about(': ', headerChangesComplaint(place)) ??
    about('.RequestHeaders', addedComplaint(place.RequestHeaders)) ??
    about('.ResponseHeaders', addedComplaint(place.ResponseHeaders))
  );
}

function addedComplaint(changes: HeaderChanges | null): Complaint {
  const added = [...Object.entries(changes?.Add ?? {}), ...Object.entries(changes?.Set ?? {})];
  if (added.length > ADDED_HEADERS_MAX) return ` must add at most ${ADDED_HEADERS_MAX} headers`;
  for (const [name, value] of added) {
    const complaint =
      about(': the name', lineComplaint(name, HEADER_BYTES_MAX)) ??
      about(`[${shown(name)}]`, lineComplaint(value, HEADER_BYTES_MAX) ?? formatComplaint(value));
    if (complaint !== null) return complaint;
  }
  return null;
}

export function choiceComplaint(count: number): Complaint {
  return count === 1 ? '.LeastRequestConfig.ChoiceCount must be at least 2' : null;
}

export function balancerComplaint(balancer: LoadBalancer | null): Complaint {
  if (balancer === null) return null;
  const least = balancer.RingHashConfig?.MinimumRingSize || RING_SIZE_DEFAULT_MIN;
  const most = balancer.RingHashConfig?.MaximumRingSize || RING_SIZE_MAX;
  if (least > most || most > RING_SIZE_MAX) {
    const sizes = `MinimumRingSize (${least}) <= MaximumRingSize (${most}) <= ${RING_SIZE_MAX}`;
    return `.RingHashConfig must have ${sizes}`;
  }
  return (
    choiceComplaint(balancer.LeastRequestConfig?.ChoiceCount ?? 0) ??
    aboutEach('.HashPolicies', balancer.HashPolicies, ({ SourceIP, FieldValue }) => {
      if (SourceIP) return null;
      if (FieldValue === '') return ' needs SourceIP, or Field and FieldValue';
      return about('.FieldValue', lineComplaint(FieldValue));
    })
  );
}
