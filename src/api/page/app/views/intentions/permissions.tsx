/** The form for the HTTP rules of an intention. */

import { Select, TextInput, Toggles } from '../../editor/fields.tsx';
import { Button } from '../../parts/controls.tsx';
import {
  HEADER_MATCHES,
  type HeaderMatch,
  type HttpMatch,
  PATH_MATCHES,
  type Permission,
} from './rules.ts';

export const BLANK_RULE: Permission = { Action: 'allow', HTTP: { PathPrefix: '/' } };
const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'];

/** The one field out of `fields` that a match has, its text, and the match with another one. */
function oneOf<Match extends object>(match: Match, fields: Readonly<Record<string, string>>) {
  const given = Object.entries(match);
  const [field = Object.keys(fields)[0] ?? '', value] =
    given.find(([name]) => name in fields) ?? [];
  const others = Object.fromEntries(given.filter(([name]) => !(name in fields)));
  return {
    field,
    text: typeof value === 'string' ? value : '',
    with: (name: string, text: string) => ({ ...others, [name]: name === 'Present' || text }),
  };
}

interface PermissionsProps {
  readonly rules: readonly Permission[];
  readonly onChange: (rules: readonly Permission[]) => void;
}

export function Permissions({ rules, onChange }: PermissionsProps) {
  return (
    <div class="field">
      <strong>HTTP rules</strong>
      <small class="muted">
        The first that matches a request decides; if none does, the default.
      </small>
      {rules.map((rule, at) => (
        <fieldset class="rule" aria-label={`Rule ${at + 1}`}>
          <Rule rule={rule} onChange={(next) => onChange(rules.with(at, next))} />
          <div class="rule-tools">
            <Button
              kind="quiet"
              icon="chevron"
              label="Move the rule up"
              disabled={at === 0}
              onClick={() => onChange(rules.toSpliced(at, 1).toSpliced(at - 1, 0, rule))}
            />
            <Button
              kind="quiet"
              icon="trash"
              label="Remove the rule"
              disabled={rules.length === 1}
              onClick={() => onChange(rules.toSpliced(at, 1))}
            />
          </div>
        </fieldset>
      ))}
      <div class="row">
        <Button icon="plus" onClick={() => onChange([...rules, BLANK_RULE])}>
          Add a rule
        </Button>
      </div>
    </div>
  );
}

function Rule({
  rule,
  onChange,
}: {
  readonly rule: Permission;
  readonly onChange: (rule: Permission) => void;
}) {
  const { HTTP = {} } = rule;
  const { Header = [], Methods = [] } = HTTP;
  const set = (next: HttpMatch) => onChange({ ...rule, HTTP: next });
  const path = oneOf(HTTP, PATH_MATCHES);
  return (
    <div class="stack">
      <div class="row">
        <Select
          label="Action of the rule"
          value={rule.Action}
          choices={['allow', 'deny']}
          onChange={(Action) => onChange({ ...rule, Action })}
        />
        if the path
        <Select
          label="Match of the path"
          value={path.field}
          choices={Object.entries(PATH_MATCHES)}
          onChange={(field) => set(path.with(field, path.text))}
        />
        <TextInput
          label="Path"
          placeholder="any path"
          value={path.text}
          onChange={(text) => set(path.with(path.field, text))}
        />
      </div>
      {Header.map((header, at) => (
        <div class="row">
          <HeaderRow
            header={header}
            onChange={(next) => set({ ...HTTP, Header: Header.with(at, next) })}
          />
          <Button
            kind="quiet"
            icon="close"
            label="Remove the header"
            onClick={() => set({ ...HTTP, Header: Header.toSpliced(at, 1) })}
          />
        </div>
      ))}
      <div class="row">
        <Toggles
          label="Methods; none means all"
          choices={METHODS}
          chosen={Methods}
          onChange={(next) => set({ ...HTTP, Methods: next })}
        />
        <Button
          kind="quiet"
          icon="plus"
          onClick={() => set({ ...HTTP, Header: [...Header, { Name: '', Exact: '' }] })}
        >
          Header
        </Button>
      </div>
    </div>
  );
}

function HeaderRow({
  header,
  onChange,
}: {
  readonly header: HeaderMatch;
  readonly onChange: (header: HeaderMatch) => void;
}) {
  const match = oneOf(header, HEADER_MATCHES);
  const set = (field: string, text: string) =>
    onChange({ Name: header.Name, ...match.with(field, text) });
  return (
    <>
      <Select
        label="Sense of the header"
        value={header.Invert ? 'unless' : 'and'}
        choices={['and', 'unless']}
        onChange={(word) => onChange({ ...header, Invert: word === 'unless' })}
      />
      <TextInput
        label="Header"
        placeholder="header"
        value={header.Name}
        onChange={(Name) => onChange({ ...header, Name })}
      />
      <Select
        label="Match of the header"
        value={match.field}
        choices={Object.entries(HEADER_MATCHES)}
        onChange={(field) => set(field, match.text)}
      />
      {match.field !== 'Present' && (
        <TextInput
          label="Value of the header"
          placeholder="value"
          value={match.text}
          onChange={(text) => set(match.field, text)}
        />
      )}
    </>
  );
}
