/** What a view shows in place of its data: empty, loading, refused, failed, or partly old. */

import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { api } from '../../../../wire/http/api.ts';
import { ApiError, type Asked, messageOf, send, token } from '../data/client.ts';
import { type Live, type Part, useLive } from '../data/live.ts';
import {
  type CutDatacenter,
  isSilent,
  isUnsupported,
  useCutDatacenters,
} from '../data/overview.ts';
import { settings } from '../data/settings.ts';
import { href, hrefWith } from '../shell/address.ts';
import { Button } from './controls.tsx';
import { Icon, type IconName } from './icon.tsx';
import { Age, Command, type Health } from './marks.tsx';

/** Whether the login dialog is open. */
export const asksForToken = signal(false);

export function askForToken(): void {
  asksForToken.value = true;
}

interface EmptyProps {
  readonly title: string;
  readonly icon?: IconName;
  /** The command that fills the view. */
  readonly command?: string;
  readonly children?: ComponentChildren;
}

export function Empty({ title, icon = 'search', command, children }: EmptyProps) {
  return (
    <div class="empty">
      <span class="empty-icon">
        <Icon name={icon} />
      </span>
      <h2>{title}</h2>
      {children && <div class="muted">{children}</div>}
      {command && <Command text={command} />}
    </div>
  );
}

export function Loading() {
  return (
    <div class="loading" role="status" aria-label="Loading">
      <i />
      <i />
      <i />
    </div>
  );
}

interface NoticeProps {
  readonly tone?: Health | 'info';
  readonly children: ComponentChildren;
}

export function Notice({ tone = 'info', children }: NoticeProps) {
  return (
    <div class={`notice ${tone}`} role={tone === 'critical' ? 'alert' : 'status'}>
      <Icon name={tone} />
      <div>{children}</div>
    </div>
  );
}

/** Any error. For a 403 it names the rules that the token lacks. */
export function Failure({ error }: { readonly error: unknown }) {
  if (error instanceof ApiError && error.status === 403 && settings.acls) {
    return <Refused error={error} />;
  }
  return <Notice tone="critical">{messageOf(error)}</Notice>;
}

async function missingRules({ method, path, body }: Asked): Promise<readonly string[]> {
  const json = { Method: method, Path: path, Body: body ?? '' };
  const why = await send('POST /v1/internal/acl/why', {}, { json });
  const rules = (why.Reasons ?? []).filter((one) => !one.Allowed).map((one) => one.Remedy);
  return [...new Set(rules)];
}

function Refused({ error }: { readonly error: ApiError }) {
  const [rules, setRules] = useState<readonly string[]>([]);
  const { method, path, body } = error.asked;
  useEffect(() => {
    missingRules(error.asked).then(setRules, () => setRules([]));
  }, [method, path, body, token.value]);
  const isAnonymous = token.value === '';
  return (
    <div class="notice refused" role="alert">
      <Icon name="lock" />
      <div class="stack">
        <strong>{isAnonymous ? 'This needs a token' : 'Your token may not do this'}</strong>
        {isAnonymous && (
          <>
            <span>On a host of this datacenter, this command opens the page with a token:</span>
            <Command text="mobius ui" />
          </>
        )}
        {rules.length === 0 ? (
          <span>{error.message}</span>
        ) : (
          <>
            <span>
              {isAnonymous
                ? 'Or log in with a token whose policy has'
                : 'A policy of the token needs'}{' '}
              {rules.length > 1 ? 'these rules' : 'this rule'}:
            </span>
            <pre>{rules.join('\n')}</pre>
          </>
        )}
        <div class="row">
          <Button onClick={askForToken}>{isAnonymous ? 'Log in' : 'Use another token'}</Button>
        </div>
      </div>
    </div>
  );
}

interface LoadedProps<Value> {
  readonly live: Live<Value>;
  readonly children: (value: Value) => ComponentChildren;
}

/** Draws the value when there is one, and the error above it. */
export function Loaded<Value>({ live: { value, error }, children }: LoadedProps<Value>) {
  if (value === undefined && error === undefined) return <Loading />;
  return (
    <>
      {error && <Failure error={error} />}
      {value !== undefined && children(value)}
    </>
  );
}

/** More datacenters that do not answer share one line. */
const GAPS_MAX = 3;

interface GapsProps {
  readonly parts: readonly Part<unknown>[];
  /** Whether the list has a row for each server of a datacenter that has never answered. */
  readonly showsServers?: boolean;
}

/** Names the datacenters of a list that do not answer, or that refuse the token. */
export function Gaps({ parts, showsServers }: GapsProps) {
  const known = useLive(api('GET /v1/catalog/datacenters')).value;
  const cut = useCutDatacenters(parts);
  const failed = parts.filter(({ error }) => error !== undefined && error.status !== 404);
  const refused = failed.filter(({ error }) => error?.status === 403);
  const isAllRefused = refused.length === parts.length;
  if (failed.length === 0) return null;
  if (isAllRefused) return <Failure error={refused[0]?.error} />;
  // The same error in the agent's own datacenter and in all others is not that of a link.
  const own = failed.find(({ dc, error }) => dc === settings.datacenter && error?.status !== 504);
  const text = own?.error?.message;
  if (text && parts.every(({ value, error }) => !value && error?.message.endsWith(text))) {
    return <Failure error={own?.error} />;
  }
  const silent = failed.filter((part) => isSilent(part) && known?.includes(part.dc) !== false);
  const isSummed = silent.length > GAPS_MAX;
  const names = silent.map(({ dc }) => dc);
  return (
    <div class="gaps">
      {isSummed && (
        <Notice tone="warning">
          <span title={names.join(', ')}>
            <strong>
              {names.slice(0, GAPS_MAX).join(', ')} and {names.length - GAPS_MAX} more
            </strong>{' '}
            do not answer. Their rows are old or missing. <a href={href([''])}>See why</a>
          </span>
        </Notice>
      )}
      {failed
        .filter((part) => !isSummed || !silent.includes(part))
        .map((part) => (
          <Notice key={part.dc} tone="warning">
            <Gap
              showsServers={showsServers === true}
              part={part}
              exists={known?.includes(part.dc) !== false}
              cut={cut.find(({ dc }) => dc === part.dc)}
            />
          </Notice>
        ))}
    </div>
  );
}

interface GapProps {
  readonly part: Part<unknown>;
  readonly exists: boolean;
  readonly showsServers: boolean;
  readonly cut: CutDatacenter | undefined;
}

function Gap({ part, exists, cut, showsServers }: GapProps) {
  const { dc, value, error, failedAt = 0 } = part;
  const name = <strong>{dc}</strong>;
  if (error?.status === 403)
    return (
      <>
        {name} refuses the token: {error.message}
      </>
    );
  if (isUnsupported(part)) return <>{name} runs Consul, which does not report this.</>;
  if (!isSilent(part))
    return (
      <>
        {name} refuses the request: {error?.message}
      </>
    );
  if (!exists)
    return (
      <>
        There is no datacenter {name}. <a href={hrefWith({ dc: '' })}>Show all</a>
      </>
    );
  return (
    <span title={error?.message}>
      {name} does not answer.{' '}
      {value === undefined ? (
        <>
          {showsServers && cut?.servers.length
            ? 'Only its servers are listed'
            : 'Its rows are missing'}
          {cut?.lastSeen && (
            <>
              ; it was last seen <Age at={cut.lastSeen} /> ago
            </>
          )}
          .
        </>
      ) : (
        <>
          Its rows are <Age at={failedAt} /> old.
        </>
      )}{' '}
      <a href={href([''])}>See why</a>
    </span>
  );
}

interface NoRowsProps {
  readonly parts: readonly Part<unknown>[];
  /** The count of rows before the filters. */
  readonly all: number;
  /** For a list that has no rows at all. */
  readonly children: ComponentChildren;
}

/** In place of a list without rows: it is loading, has failed, is filtered, or is empty. */
export function NoRows({ parts, all, children }: NoRowsProps) {
  if (all > 0) {
    return (
      <Empty title="Nothing matches these filters">
        <Button href={location.pathname}>Clear the filters</Button>
      </Empty>
    );
  }
  if (parts.every(({ error }) => error !== undefined)) return null;
  if (parts.every(({ value }) => value === undefined)) return <Loading />;
  if (settings.acls && token.value === '') {
    return (
      <Empty icon="lock" title="Nothing here may be read without a token">
        <Button kind="primary" onClick={askForToken}>
          Log in
        </Button>
      </Empty>
    );
  }
  return (
    <>
      {children}
      {settings.acls && (
        <p class="muted hidden-rows">The list has only what your token may read.</p>
      )}
    </>
  );
}
