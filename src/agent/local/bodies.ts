/** Request bodies of the agent's own services and checks. */

import { ConnectProxyConfig, NodeService } from '../../model/catalog/catalog.ts';
import { CheckDescription } from '../../model/catalog/check-description.ts';
import {
  any,
  bool,
  type InputOf,
  into,
  type JsonInput,
  list,
  object,
  pointer,
  str,
} from '../../model/json/input.ts';
import { inputFields, inputOf } from '../../model/json/record-input.ts';
import { without } from '../../model/record.ts';

const CHECK_FIELDS = inputFields(CheckDescription);
const CHECK_ALIAS = { Args: 'ScriptArgs' } as const;

/** A check in a service definition: its ID is in `CheckID`. */
export const serviceCheckInput = object(
  { CheckID: str, ...CHECK_FIELDS },
  { name: 'CheckType', unknown: 'refuse', alias: CHECK_ALIAS },
);
type ServiceCheck = InputOf<typeof serviceCheckInput>;

/** `null` for an empty definition: clients send `{}` when there is no check. */
function nullIfEmpty(check: ServiceCheck): ServiceCheck | null {
  const empty = JSON.stringify(check) === JSON.stringify(serviceCheckInput.zero());
  return empty ? null : check;
}

/** A check that is registered separately: its ID is in `ID`. */
export const checkRegistrationInput = object(
  { ID: str, ServiceID: str, Token: str, ...CHECK_FIELDS },
  { name: 'CheckDefinition', unknown: 'refuse', alias: CHECK_ALIAS },
);

/** The fields that have the same form in the catalog. */
const SHARED_FIELDS = without(
  inputFields(NodeService),
  'Service',
  'Proxy',
  'Connect',
  'LocallyRegisteredAsSidecar',
  'CreateIndex',
  'ModifyIndex',
);

/** The fields that services and sidecars have in common. The source decides the form of checks. */
function serviceFields<Check>(
  check: JsonInput<Check | null>,
  checks: JsonInput<readonly Check[] | null>,
) {
  return {
    ...SHARED_FIELDS,
    Name: str,
    Check: check,
    Checks: checks,
    Token: str,
    Proxy: pointer(inputOf(ConnectProxyConfig)),
  } as const;
}

/** `unknown`: what happens to unknown keys in `connect`. */
function serviceInput<Check>(
  check: JsonInput<Check | null>,
  checks: JsonInput<readonly Check[] | null>,
  unknown: 'refuse' | 'refuse values',
) {
  const rules = { name: 'ServiceDefinition', unknown: 'refuse' } as const;
  const connect = { name: 'ServiceConnect', unknown } as const;
  const fields = serviceFields(check, checks);
  const nested = object({ Native: bool, SidecarService: any }, connect);
  const sidecar = object({ ...fields, Connect: pointer(nested) }, rules);
  const Connect = pointer(object({ Native: bool, SidecarService: pointer(sidecar) }, connect));
  return object({ ...fields, Connect }, rules);
}

export const serviceRegistrationInput = serviceInput(
  into(serviceCheckInput, nullIfEmpty),
  list(serviceCheckInput),
  'refuse values',
);

/** A service in a configuration file: its checks are written like separate checks. */
export const serviceFileInput = serviceInput(
  pointer(checkRegistrationInput),
  list(checkRegistrationInput),
  'refuse',
);

export const ttlUpdateInput = object(
  { Status: str, Output: str },
  { name: 'checkUpdate', unknown: 'refuse' },
);
