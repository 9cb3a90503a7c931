/** `/v1/operator/keyring`: the keys of all gossip pools of all datacenters. */

import { joinedErrors } from '../../../base/errors/joined.ts';
import { parseGoBool } from '../../../base/go/bool.ts';
import { KeyringRequest, type KeyringResponse } from '../../../model/cluster/event.ts';
import {
  bool as boolInput,
  type InputOf,
  object as objectInput,
  str as strInput,
  uint as uintInput,
} from '../../../model/json/input.ts';
import { bool, int, list, map, object, omit, str } from '../../../model/json/output.ts';
import { INTERNAL_KEYRING_OPERATION } from '../../../rpc/methods/internal.ts';
import type { HttpContext } from '../context.ts';
import {
  emptyAnswer,
  type HttpAnswer,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { tokenOf } from '../options.ts';
import { text, whole } from '../parameters.ts';
import type { Method } from '../router.ts';
import { prefixedBody } from './body.ts';

const RELAY_FACTOR_MAX = 5;
/** Consul cannot decode a larger factor. Smaller ones that are out of range fail at the server. */
const BYTE_MAX = 255;
const OPERATIONS = { GET: 'list', POST: 'install', PUT: 'use', DELETE: 'remove' } as const;

const keyringInput = objectInput(
  { Key: strInput, Token: strInput, RelayFactor: uintInput, LocalOnly: boolInput },
  { name: 'keyringArgs', unknown: 'refuse' },
);

const keyringJson = list(
  object<KeyringResponse>({
    WAN: bool,
    Datacenter: str,
    Segment: str,
    Messages: omit(map(str)),
    Keys: map(int),
    PrimaryKeys: map(int),
    NumNodes: int,
    Error: omit(str),
  }),
);

export const KEYRING_ROUTES = routesOf(
  {
    'GET /v1/operator/keyring': {
      says: 'Lists the gossip keys of all pools.',
      reply: keyringJson,
      rpc: INTERNAL_KEYRING_OPERATION,
      handler: keyring,
    },
    'POST /v1/operator/keyring': {
      says: 'Installs a gossip key.',
      body: keyringInput,
      rpc: INTERNAL_KEYRING_OPERATION,
      handler: keyring,
    },
    'PUT /v1/operator/keyring': {
      says: 'Encrypts gossip with this installed key.',
      body: keyringInput,
      rpc: INTERNAL_KEYRING_OPERATION,
      handler: keyring,
    },
    'DELETE /v1/operator/keyring': {
      says: 'Removes a gossip key.',
      body: keyringInput,
      rpc: INTERNAL_KEYRING_OPERATION,
      handler: keyring,
    },
  },
  {
    parameters: {
      'relay-factor': whole('Through how many other nodes each answer is also sent, at most 5.'),
      'local-only': text('`true`: list only the keys of this datacenter.'),
    },
  },
);

async function keyring(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const operation = OPERATIONS[http.method as Method];
  const options = await optionsOf(http);
  const { Responses } = await context.rpc.call(
    INTERNAL_KEYRING_OPERATION,
    KeyringRequest.of({
      Operation: operation,
      Key: options.Key,
      RelayFactor: options.RelayFactor,
      LocalOnly: options.LocalOnly,
      Token: tokenOf(http, context.agent),
    }),
    http.signal,
  );
  const failures = failuresOf(Responses ?? []);
  if (failures.length > 0) throw new Error(joinedErrors(failures));
  return operation === 'list' ? jsonAnswer(keyringJson.text(Responses)) : emptyAnswer();
}

type KeyringOptions = InputOf<typeof keyringInput>;

/** The body, completed by the query parameters; throws an HttpError (400). */
async function optionsOf(http: HttpRequest): Promise<KeyringOptions> {
  const lists = http.method === 'GET';
  const body = lists ? keyringInput.zero() : await prefixedBody(http, keyringInput);
  if (body.RelayFactor > BYTE_MAX) {
    throw prefixedBadRequest(`RelayFactor must be in range: [0, ${RELAY_FACTOR_MAX}]`);
  }
  const factor = http.query.get('relay-factor');
  const localOnly = http.query.get('local-only');
  return {
    ...body,
    RelayFactor: factor === '' ? body.RelayFactor : relayFactor(factor),
    LocalOnly: localOnly === '' ? body.LocalOnly : localOnlyOptions(localOnly, lists),
  };
}

function relayFactor(text: string): number {
  if (!/^[+-]?\d+$/.test(text)) {
    const violation = `strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`;
    throw prefixedBadRequest(`Error parsing relay factor: ${violation}`);
  }
  const factor = Number(text);
  if (factor >= 0 && factor <= RELAY_FACTOR_MAX) return factor;
  throw prefixedBadRequest(
    `Invalid relay-factor: Relay factor must be in range: [0, ${RELAY_FACTOR_MAX}]`,
  );
}

function localOnlyOptions(text: string, lists: boolean): boolean {
  const local = parseGoBool(text);
  if (local === null) {
    const violation = `strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`;
    throw prefixedBadRequest(`Error parsing local-only: ${violation}`);
  }
  if (local && !lists) {
    throw prefixedBadRequest(
      'Invalid use of local-only: local-only can only be set for list requests',
    );
  }
  return local;
}

/** One line for each pool that failed, followed by the errors of its members. */
function failuresOf(responses: readonly KeyringResponse[]): readonly string[] {
  return responses
    .filter(({ Error: error }) => error !== '')
    .flatMap(({ WAN, Datacenter, Error: error, Messages }) => [
      `${WAN ? 'WAN' : `${Datacenter} (LAN)`} error: ${error}`,
      ...Object.entries(Messages ?? {}).map(([node, text]) => `${node}: ${text}`),
    ]);
}
