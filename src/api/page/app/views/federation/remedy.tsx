/** Remedies put commands in double quotes. */
const COMMAND = /"(mobius [^"]+)"/;

/** What to do about a fault, with its commands set as code. */
export function Remedy({ text }: { readonly text: string }) {
  const pieces = text.split(COMMAND);
  return (
    <p class="remedy">
      {pieces.map((piece, at) => (at % 2 === 0 ? piece : <code key={piece}>{piece}</code>))}
    </p>
  );
}
