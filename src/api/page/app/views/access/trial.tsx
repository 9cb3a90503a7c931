/** Tries a token against a request, which is not carried out, and shows the rules that decide. */

import { useState } from 'preact/hooks';
import { api, type Target } from '../../../../../wire/http/api.ts';
import { send } from '../../data/client.ts';
import { useDatacenters, useLive } from '../../data/live.ts';
import { can } from '../../data/rights.ts';
import { settings } from '../../data/settings.ts';
import { Code } from '../../editor/code.tsx';
import { command } from '../../editor/command.ts';
import { SelectField, TextField } from '../../editor/fields.tsx';
import { useResult } from '../../editor/use-result.ts';
import { Field } from '../../parts/controls.tsx';
import { Command, Status } from '../../parts/marks.tsx';
import { Page, Section } from '../../parts/page.tsx';
import { Failure, Notice } from '../../parts/states.tsx';
import { parameter, setParameters } from '../../shell/address.ts';
import { type AclObject, idOf, TOKENS, titleOf } from './objects.ts';
import { AccessTabs } from './parts.tsx';

interface Reason {
  readonly Right: string;
  readonly Name: string;
  readonly Allowed: boolean;
  readonly Source: string;
  readonly Rule: string;
  readonly Remedy: string;
}

interface Why {
  readonly Allowed: boolean;
  readonly Status: number;
  readonly Reasons: readonly Reason[];
  readonly Unnamed: number;
}

const ROUTES = [
  'kv/',
  'catalog/services',
  'catalog/nodes',
  'health/service/',
  'agent/self',
  'agent/service/register',
  'config',
  'connect/intentions',
  'session/create',
  'operator/raft/configuration',
  'snapshot',
  'acl/tokens',
].map((route) => `/v1/${route}`);
const TOKENS_OFFERED_MAX = 500;

export function Trial() {
  const [dc, AccessorID] = [parameter('dc') || settings.datacenter, parameter('token')];
  const [Method, Path] = [parameter('method') || 'GET', parameter('path') || '/v1/kv/app/greeting'];
  // A body may hold secrets, so it is not in the address.
  const [typed, setBody] = useState('');
  const Body = Method === 'PUT' || Method === 'POST' ? typed : '';
  const mayList = can({ resource: 'acl', access: 'read' });
  const { value: tokens = [] } = useLive(
    mayList ? (api('GET /v1/acl/tokens', { dc }) as Target<readonly AclObject[]>) : undefined,
  );
  const offered = tokens.filter(
    (one, at) => at < TOKENS_OFFERED_MAX || one.AccessorID === AccessorID,
  );
  const { value, error } = useResult(
    () =>
      send(
        'POST /v1/internal/acl/why',
        { dc },
        {
          json: { AccessorID, Method, Path, Body },
        },
      ),
    [dc, AccessorID, Method, Path, Body],
  );
  return (
    <Page title="Access" tools={<AccessTabs current="try" />}>
      <div class="form">
        <p class="muted">The request is only judged, and has no effect.</p>
        <div class="form-row">
          <SelectField
            label="Token"
            value={AccessorID}
            choices={[
              ['', 'Your token'],
              ...offered.map((one) => [idOf(TOKENS, one), titleOf(TOKENS, one)] as const),
            ]}
            onChange={(token) => setParameters({ token })}
          />
          <SelectField
            label="Datacenter"
            value={dc}
            choices={useDatacenters()}
            onChange={(name) => setParameters({ dc: name })}
          />
        </div>
        <div class="request">
          <SelectField
            label="Method"
            value={Method}
            choices={['GET', 'PUT', 'POST', 'DELETE']}
            onChange={(method) => setParameters({ method })}
          />
          <TextField
            label="Route"
            placeholder={Path}
            suggestions={ROUTES}
            value={parameter('path')}
            onChange={(path) => setParameters({ path })}
          />
        </div>
        {(Method === 'PUT' || Method === 'POST') && (
          <Field label="Body">
            <textarea
              class="mono"
              rows={3}
              value={typed}
              onInput={(event) => setBody(event.currentTarget.value)}
            />
          </Field>
        )}
        {error !== undefined && <Failure error={error} />}
        {value && <Judgement why={value} />}
        <Command
          text={command(
            'acl why',
            { datacenter: dc, 'accessor-id': AccessorID, data: Body },
            Method,
            Path,
          )}
        />
      </div>
    </Page>
  );
}

function Judgement({ why: { Allowed, Status: status, Reasons, Unnamed } }: { readonly why: Why }) {
  const missing = [
    ...new Set(Reasons.filter((one) => !one.Allowed).map(({ Remedy }) => Remedy)),
  ].filter(Boolean);
  const isInvalid = Allowed && Reasons.length === 0 && status >= 400;
  return (
    <>
      {isInvalid ? (
        <Notice>This request fails with the status {status} before any right is checked.</Notice>
      ) : (
        <Notice tone={!Allowed ? 'critical' : missing.length + Unnamed > 0 ? 'warning' : 'passing'}>
          <strong>{Allowed ? 'Allowed.' : 'Refused.'}</strong>{' '}
          {Allowed &&
            missing.length + Unnamed > 0 &&
            'The answer leaves out what the token may not read.'}
          {Allowed && Reasons.length + Unnamed === 0 && 'No right was needed.'}
        </Notice>
      )}
      {Reasons.length > 0 && (
        <ul class="reasons">
          {Reasons.map(({ Right, Name, Allowed: has, Source, Rule }) => (
            <li key={`${Right} ${Name}`}>
              <Status health={has ? 'passing' : 'critical'}>
                {Right} {Name && `on "${Name}"`}
              </Status>
              <span class="muted">
                {has ? 'granted' : 'denied'} by {Source}
              </span>
              {Rule && <code>{Rule}</code>}
            </li>
          ))}
        </ul>
      )}
      {missing.length > 0 && (
        <Section title="Rules that would allow it">
          <Code label="Missing rules" text={missing.join('\n')} language="hcl" />
        </Section>
      )}
    </>
  );
}
