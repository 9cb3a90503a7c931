/** One ACL object. The API has no `cas` for these, so a write first reads the object again. */

import { checkNewRules, RulesError } from '../../../../../acl/parse.ts';
import { withQuery } from '../../../../../wire/http/api.ts';
import { ApiError, call } from '../../data/client.ts';
import { useLive } from '../../data/live.ts';
import { login } from '../../data/login.ts';
import { settings } from '../../data/settings.ts';
import { Difference } from '../../editor/code.tsx';
import { ABSENT, isSame, type Outcome, type Version, type Write } from '../../editor/editing.ts';
import { DraftButtons, Review } from '../../editor/review.tsx';
import { type Editing, editingHook } from '../../editor/use-editing.ts';
import { Button } from '../../parts/controls.tsx';
import { proposeChange, toast } from '../../parts/dialog.tsx';
import { Page } from '../../parts/page.tsx';
import { Empty, Failure, Loading, Notice } from '../../parts/states.tsx';
import { go, href, parameter } from '../../shell/address.ts';
import { deleteCommand, writeCommand } from './commands.ts';
import { Details } from './details.tsx';
import { Form, type FormChanges } from './form.tsx';
import {
  type AclKind,
  type AclObject,
  AUTH_METHODS,
  BINDING_RULES,
  bodyOf,
  idOf,
  isBuiltIn,
  isLocal,
  POLICIES,
  pathOf,
  type Settings,
  settingsIn,
  settingsText,
  TOKENS,
  titleOf,
} from './objects.ts';
import { capital, MAY_WRITE, pluralOf } from './parts.tsx';

const useAclEditing = editingHook<Settings>();
/** The datacenter of a new object is part of its draft, which outlives the view. */
const useNewEditing = editingHook<Settings & { readonly datacenter: string }>();

/** A token that does not exist has the status 403, and on older agents a policy too. */
const isMissing = (error: unknown): boolean =>
  error instanceof ApiError && (error.status === 404 || error.message.includes('ACL not found'));

function versionOf(kind: AclKind, object: AclObject | undefined): Version<Settings> {
  return object ? { content: settingsIn(kind, object), index: object.ModifyIndex } : ABSENT;
}

function read(kind: AclKind, id: string, dc: string): Promise<AclObject | undefined> {
  return call<AclObject>('GET', withQuery(pathOf(kind, id), { dc })).catch((error: unknown) => {
    if (isMissing(error)) return undefined;
    throw error;
  });
}

/** The list that an object is in. For a binding rule, that is its auth method. */
function listOf(kind: AclKind, { AuthMethod = '' }: Pick<Settings, 'AuthMethod'>, dc: string) {
  return kind === BINDING_RULES
    ? {
        title: AuthMethod || 'Auth methods',
        href: href(['access', AUTH_METHODS.many, AuthMethod], { dc }),
      }
    : { title: pluralOf(kind.many), href: href(['access', kind.many]) };
}

async function check({ draft }: Write<Settings>): Promise<void> {
  bodyOf(null, draft);
  if (draft.Rules === undefined) return;
  try {
    checkNewRules(draft.Rules);
  } catch (cause) {
    throw cause instanceof RulesError && cause.plainly
      ? new Error(cause.plainly, { cause })
      : cause;
  }
}

export function NewObject({ kind }: { readonly kind: AclKind }) {
  const asked = parameter('dc') || settings.datacenter;
  const first =
    kind === BINDING_RULES ? { ...kind.blank, AuthMethod: parameter('method') } : kind.blank;
  const dcOf = (draft: Settings, chosen: string) =>
    isLocal(kind, draft) ? chosen : settings.primary;
  const editing = useNewEditing({
    id: `new ${kind.one} ${parameter('method')}`,
    stored: ABSENT,
    first: { ...first, datacenter: asked },
    check,
    async write({ draft: { datacenter, ...draft } }) {
      const dc = dcOf(draft, datacenter);
      // The server would replace an auth method of this name without a word.
      if (kind.id === 'Name' && draft.Name && (await read(kind, draft.Name, dc))) {
        throw new Error(`${dc} has an auth method with this name already.`);
      }
      const made = await call<AclObject>('PUT', withQuery(pathOf(kind, null), { dc }), {
        json: bodyOf(null, draft),
      });
      toast(`Created the ${kind.noun}`);
      go(href(['access', kind.many, idOf(kind, made)], { dc }), 'replace');
      return {
        written: true,
        stored: { content: { ...draft, datacenter }, index: made.ModifyIndex },
      };
    },
  });
  const { datacenter = asked, ...draft } = editing.draft ?? {};
  const list = listOf(kind, first, datacenter);
  return (
    <Page
      title={`New ${kind.noun}`}
      trail={[list]}
      actions={<DraftButtons editing={editing} needs={MAY_WRITE} leaveTo={list.href} />}
    >
      {editing.draft && (
        <Draft {...{ kind, editing, draft }} dc={dcOf(draft, datacenter)} object={null} />
      )}
    </Page>
  );
}

interface DraftProps<Content> {
  readonly kind: AclKind;
  readonly editing: Editing<Content>;
  readonly draft: Settings;
  readonly dc: string;
  /** `null` for a new one. */
  readonly object: AclObject | null;
}

function Draft<Content extends Settings>({
  kind,
  editing,
  draft,
  dc,
  object,
}: DraftProps<Content>) {
  const { send } = editing;
  const change = (changes: FormChanges): void => {
    if (editing.draft) send({ type: 'draft.changed', draft: { ...editing.draft, ...changes } });
  };
  return (
    <div class="form">
      <Review
        change="save-acl-object"
        editing={editing}
        name={`the ${kind.noun} ${draft.Name ?? ''}`.trim()}
        textOf={(content) => settingsText(kind, content)}
        command={() => writeCommand(kind, dc, object, draft)}
      >
        <OwnTokenWarning object={object} />
      </Review>
      <Form
        {...{ kind, draft, dc }}
        isNew={editing.isNew}
        refusal={editing.refusal}
        onChange={change}
        onSubmit={() => send({ type: 'review' })}
      />
    </div>
  );
}

function OwnTokenWarning({ object }: { readonly object: AclObject | null }) {
  const own = login.value.context.identity?.AccessorID;
  return own && object?.AccessorID === own ? (
    <Notice tone="warning">You are logged in with this token.</Notice>
  ) : null;
}

async function update(
  kind: AclKind,
  id: string,
  dc: string,
  { base, draft }: Write<Settings>,
): Promise<Outcome<Settings>> {
  const now = await read(kind, id, dc);
  if (!isSame(base, versionOf(kind, now))) return { written: false, stored: versionOf(kind, now) };
  if (now === undefined) throw new Error(`This ${kind.noun} was deleted. Create a new one.`);
  const saved = await call<AclObject>('PUT', withQuery(pathOf(kind, id), { dc }), {
    json: bodyOf(now, draft),
  });
  return { written: true, stored: versionOf(kind, saved) };
}

function proposeDeletion(kind: AclKind, object: AclObject, dc: string): void {
  const id = idOf(kind, object);
  void proposeChange({
    name: 'delete-acl-object',
    title: `Delete the ${kind.noun} ${titleOf(kind, object)}`,
    verb: 'Delete',
    danger: true,
    shown: (
      <>
        <p>{kind.onDeletion} This cannot be undone.</p>
        <OwnTokenWarning object={object} />
        <Difference
          label="The change"
          before={settingsText(kind, settingsIn(kind, object))}
          after=""
        />
      </>
    ),
    command: deleteCommand(kind, dc, id),
    done: `Deleted the ${kind.noun}`,
    run: () =>
      call('DELETE', withQuery(pathOf(kind, id), { dc })).then(() =>
        go(listOf(kind, object, dc).href),
      ),
  });
}

export function OneObject({ kind, id }: { readonly kind: AclKind; readonly id: string }) {
  const dc = parameter('dc') || settings.datacenter;
  const { value: object, error } = useLive<AclObject>(withQuery(pathOf(kind, id), { dc }));
  const owner = isLocal(kind, object ?? {}) ? dc : settings.primary;
  const editing = useAclEditing({
    id: `${kind.one} ${dc} ${id}`,
    stored: versionOf(kind, object),
    check,
    write: (options) => update(kind, id, owner, options),
    onSaved: () => toast(`Saved the ${kind.noun}`),
  });
  const { content } = editing.stored;
  const actions = object && content && (
    <>
      {kind === TOKENS && (
        <Button href={href(['access', 'try'], { token: id, dc })}>Try a request</Button>
      )}
      {!isBuiltIn(id) && (
        <Button needs={MAY_WRITE} onClick={() => proposeDeletion(kind, object, owner)}>
          Delete
        </Button>
      )}
      {!(isBuiltIn(id) && kind === POLICIES) && (
        <Button
          kind="primary"
          icon="edit"
          needs={MAY_WRITE}
          onClick={() => editing.send({ type: 'edit', draft: content })}
        >
          Edit
        </Button>
      )}
    </>
  );
  return (
    <Page
      title={object ? titleOf(kind, object) : capital(kind.noun)}
      trail={[listOf(kind, object ?? {}, dc)]}
      actions={editing.draft ? <DraftButtons editing={editing} needs={MAY_WRITE} /> : actions}
    >
      {error &&
        (isMissing(error) ? (
          <Empty icon="access" title={`${dc} has no such ${kind.noun}`} />
        ) : (
          <Failure error={error} />
        ))}
      {editing.draft ? (
        <Draft
          kind={kind}
          editing={editing}
          draft={editing.draft}
          dc={owner}
          object={object ?? null}
        />
      ) : object ? (
        <Details kind={kind} object={object} dc={dc} />
      ) : (
        !error && <Loading />
      )}
    </Page>
  );
}
