/** What every editor shows around its draft: buttons, the review, and a conflict. */

import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Right } from '../data/rights.ts';
import type { ChangeName } from '../parts/change-names.ts';
import { Button } from '../parts/controls.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { SameCommand } from '../parts/same-command.tsx';
import { Failure, Notice } from '../parts/states.tsx';
import { go } from '../shell/address.ts';
import { Difference } from './code.tsx';
import { isSame, type Write } from './editing.ts';
import type { Editing } from './use-editing.ts';

interface DraftButtonsProps<Content> {
  readonly editing: Editing<Content>;
  readonly needs?: Right | undefined;
  /** Where the page goes when the draft of a new object is dropped. */
  readonly leaveTo?: string | undefined;
}

export function DraftButtons<Content>({ editing, needs, leaveTo }: DraftButtonsProps<Content>) {
  const discard = (): void => {
    editing.send({ type: 'discard' });
    if (leaveTo !== undefined) go(leaveTo);
  };
  return (
    <>
      <Button onClick={discard}>Discard</Button>
      <Button kind="primary" needs={needs} onClick={() => editing.send({ type: 'review' })}>
        {editing.state === 'checking' ? 'Checking…' : 'Review'}
      </Button>
    </>
  );
}

interface ReviewProps<Content> {
  readonly editing: Editing<Content>;
  readonly change: ChangeName;
  /** The object, as in "Save …". */
  readonly name: string;
  readonly textOf: (content: Content) => string;
  readonly command: (write: Write<Content>) => string;
  /** The draft with the changes of both clients; `null` if they contradict each other. */
  readonly merge?: (base: Content, mine: Content, theirs: Content) => Content | null;
  /** Consequences that the difference does not show. */
  readonly children?: ComponentChildren;
}

/** Place it above the draft: it also shows why a write was refused, or will meet a conflict. */
export function Review<Content>(props: ReviewProps<Content>) {
  const { state, base, stored, draft, refusal, isNew } = props.editing;
  if (draft === null) return null;
  return (
    <>
      {!isNew && !isSame(base, stored) && (
        <Notice tone="warning">
          {describeConflict(props.editing, 'this')} while you were editing. The review shows both
          versions.
        </Notice>
      )}
      {refusal !== null && <Refusal error={refusal} />}
      {(state === 'reviewing' || state === 'saving') && <Saving {...props} draft={draft} />}
      {state === 'conflict' && <Conflict {...props} draft={draft} />}
    </>
  );
}

function Refusal({ error }: { readonly error: unknown }) {
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    box.current?.scrollIntoView({ block: 'nearest' });
  }, [error]);
  return (
    <div ref={box}>
      <Failure error={error} />
    </div>
  );
}

function describeConflict<Content>(editing: Editing<Content>, name: string): string {
  const { base, stored, isNew, isInDoubt } = editing;
  const deed = stored.content === null ? 'deleted' : base.content === null ? 'created' : 'changed';
  if (isInDoubt) return `Your unanswered save, or another client, ${deed} ${name}`;
  return isNew ? `${name} exists already` : `Another client ${deed} ${name}`;
}

type DialogProps<Content> = ReviewProps<Content> & { readonly draft: Content };

function Saving<Content>({
  editing,
  change,
  name,
  textOf,
  command,
  draft,
  children,
}: DialogProps<Content>) {
  const { stored, state, send } = editing;
  const verb = stored.content === null ? 'Create' : 'Save';
  const back = () => send({ type: 'back' });
  return (
    <Dialog
      title={`${verb} ${name}`}
      size="wide"
      onClose={back}
      onSubmit={() => send({ type: 'save' })}
      actions={
        <>
          <Button onClick={back}>Keep editing</Button>
          <Button submit kind="primary" disabled={state === 'saving'}>
            {verb}
          </Button>
        </>
      }
    >
      <Difference
        label="The change"
        before={stored.content === null ? '' : textOf(stored.content)}
        after={textOf(draft)}
      />
      {children}
      <SameCommand of={change} text={command({ base: stored, draft })} />
    </Dialog>
  );
}

function Conflict<Content>({ editing, name, textOf, merge, draft }: DialogProps<Content>) {
  const { base, stored, send } = editing;
  const [before, theirs] = [base, stored].map(({ content }) => (content ? textOf(content) : ''));
  const both = base.content && stored.content && merge?.(base.content, draft, stored.content);
  const theirTitle = editing.isNew ? 'What is stored' : 'Their change';
  const rebase = (content: Content) => () => send({ type: 'rebase', draft: content });
  return (
    <Dialog
      title={describeConflict(editing, name)}
      size="wide"
      onClose={() => send({ type: 'back' })}
      actions={
        <>
          <Button onClick={() => send({ type: 'back' })}>Keep editing</Button>
          <Button onClick={rebase(draft)}>Use only mine</Button>
          {both && (
            <Button kind="primary" onClick={rebase(both)}>
              Merge both
            </Button>
          )}
        </>
      }
    >
      <p class="muted">
        {editing.isInDoubt ? 'Your draft is unchanged.' : 'Nothing of yours is saved yet.'}{' '}
        {both && 'The two changes are in different lines. '}You will see the result before it is
        written.
      </p>
      <div class="side-by-side">
        <div class="stack">
          <h3>{theirTitle}</h3>
          <Difference label={theirTitle} before={before ?? ''} after={theirs ?? ''} />
        </div>
        <div class="stack">
          <h3>Your change</h3>
          <Difference label="Your change" before={before ?? ''} after={textOf(draft)} />
        </div>
      </div>
    </Dialog>
  );
}
