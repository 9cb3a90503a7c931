import { commandLine } from '../../../../base/shell/command.ts';
import { receivedRemedy, type SentPart } from '../../../../base/shell/remedy.ts';
import { Unbroken } from './marks.tsx';

type Lists = { readonly [Name in 'Args' | 'Blanks']: SentPart[Name] | null };

interface Sent {
  readonly parts: readonly (Omit<SentPart, 'Args' | 'Blanks'> & Lists)[] | null | undefined;
}

/** What to do about a fault, with its commands set as code. */
export function Remedy({ parts }: Sent) {
  const sent = parts?.map((part) => ({
    ...part,
    Args: part.Args ?? [],
    Blanks: part.Blanks ?? [],
  }));
  return (
    <p class="remedy">
      {receivedRemedy(sent).map((part) =>
        typeof part === 'string' ? (
          part
        ) : (
          <code key={part}>
            <Unbroken text={commandLine(part)} />
          </code>
        ),
      )}
    </p>
  );
}
