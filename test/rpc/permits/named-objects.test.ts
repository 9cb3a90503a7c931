/** Goal: intentions, prepared queries and certificates need the right to the name that they affect. */

import { it } from 'vitest';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { Intention, IntentionRequest } from '../../../src/model/intention/intention.ts';
import {
  PreparedQuery,
  PreparedQueryRequest,
} from '../../../src/model/prepared-query/prepared-query.ts';
import { maySign } from '../../../src/rpc/permits/certificate.ts';
import { mayApplyIntention } from '../../../src/rpc/permits/intention.ts';
import { mayApplyQuery } from '../../../src/rpc/permits/query.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { sequence } from '../../../src/wire/tls/pki/der.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { createRequest } from '../../../src/wire/tls/pki/request.ts';
import { attribute, extension, OID, uriName } from '../../../src/wire/tls/pki/x509.ts';
import { createNodeRandom } from '../../../src/world/node/random.ts';
import { AclStore, expectNeeds, uuid } from '../../acl/builders.ts';

const KEY = createKey(createNodeRandom());

it.each<[string, string | null, string[]]>([
  ['create', '', ['web']],
  ['upsert', '', ['web']],
  ['delete', '', ['web']],
  ['update', '', ['web']],
  ['update', uuid(1), ['db']],
  ['delete', uuid(1), ['db']],
  ['upsert', uuid(1), ['db', 'web']],
  ['delete', uuid(2), []],
  ['delete', 'no UUID', []],
  ['create', null, []],
])('to %s the intention %j, said to be to web, needs those of %j', (Op, ID, names) => {
  const store = new AclStore();
  const Sources = [
    { Name: 'a', Action: 'allow', LegacyID: uuid(1) },
    { Name: 'b', Action: 'allow', LegacyID: 'no UUID' },
  ];
  const Entry = configEntryRow(encode(any, { Kind: 'service-intentions', Name: 'db', Sources }));
  const stored = { Kind: Entry.Kind, Datacenter: 'dc1', Op: 'upsert', Token: '', Entry };
  store.apply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, stored);
  const given = ID === null ? null : Intention.of({ ID, DestinationName: 'web' });
  const request = IntentionRequest.of({ Op, Intention: given });
  const rights = names.map((name) => `intention:write ${name}`);
  expectNeeds(rights, (may) => mayApplyIntention(request, may, store.view));
});

const TEMPLATE = { ...PreparedQuery.zero().Template, Type: 'name_prefix_match' };

it.each<[string, Partial<PreparedQuery> | null, string[]]>([
  ['create', { ID: uuid(1), Name: 'new' }, ['query:write new']],
  ['create', {}, []],
  ['create', { Template: TEMPLATE }, ['query:write']],
  ['update', { ID: uuid(1), Name: 'new' }, ['query:write new', 'query:write old']],
  ['delete', { ID: uuid(1) }, ['query:write old']],
  ['delete', { ID: uuid(2) }, []],
  ['delete', null, []],
])('to %s the prepared query %j needs %j', (Op, query, rights) => {
  const store = new AclStore();
  const Query = PreparedQuery.of({ ID: uuid(1), Name: 'old' });
  const stored = PreparedQueryRequest.of({ Op: 'create', Query });
  store.apply(COMMAND_TYPES.PreparedQuery, PreparedQueryRequest, stored);
  const request = PreparedQueryRequest.of({ Op, Query: query && PreparedQuery.of(query) });
  expectNeeds(rights, (may) => mayApplyQuery(request, may, store.view));
});

it.each([
  ['ns/default/dc/dc1/svc/web', ['service:write web']],
  ['agent/client/dc/dc1/id/n1', ['node:write n1']],
  ['gateway/mesh/dc/dc1', ['mesh:write']],
  ['agent/server/dc/dc1', ['acl:write']],
  ['no/identity', []],
])('a certificate for %s needs %j', (path, rights) => {
  const names = extension(OID.subjectAltName, sequence(uriName(`spiffe://x.consul/${path}`)));
  const request = createRequest(sequence(attribute(OID.commonName, 'x')), KEY, [names]);
  expectNeeds(rights, (may) => maySign(request, may));
});
