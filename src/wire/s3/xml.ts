/** Reads the few elements that are needed from the XML answers of S3 and STS. */

const ENTITIES: ReadonlyMap<string, string> = new Map([
  ['amp', '&'],
  ['lt', '<'],
  ['gt', '>'],
  ['quot', '"'],
  ['apos', "'"],
]);

/** The text of the first element with this name; '' if there is none. */
export function element(xml: string, name: string): string {
  // Linear: the name is one of ours, and the repetition ends at the next tag.
  const text = new RegExp(`<${name}>([^<]*)<`).exec(xml)?.[1] ?? '';
  return text.replace(
    /&(?:([a-z]+)|#(\d{1,4}|x[\da-fA-F]{1,4}));/g,
    (whole, word?: string, code?: string) =>
      word === undefined ? String.fromCharCode(Number(`0${code}`)) : (ENTITIES.get(word) ?? whole),
  );
}

/** The content of each element with this name. */
export function elements(xml: string, name: string): readonly string[] {
  return xml
    .split(`<${name}>`)
    .slice(1)
    .map((rest) => rest.split(`</${name}>`, 1)[0] ?? '');
}
