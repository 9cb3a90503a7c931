import { commandLine } from '../../../../../base/shell/command.ts';
import { receivedRemedy, type SentPart } from '../../../../../base/shell/remedy.ts';

interface Sent {
  readonly text: string;
  /** Absent or empty from servers of earlier releases. */
  readonly parts: readonly SentPart[] | undefined;
}

/** What to do about a fault, with its commands set as code. */
export function Remedy({ text, parts }: Sent) {
  return (
    <p class="remedy">
      {receivedRemedy(text, parts).map((part) =>
        typeof part === 'string' ? part : <code key={part}>{commandLine(part)}</code>,
      )}
    </p>
  );
}
