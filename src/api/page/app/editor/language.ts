export type Language = 'json' | 'yaml' | 'hcl' | 'text';

const ENDINGS: readonly (readonly [RegExp, Language])[] = [
  [/\.json$/i, 'json'],
  [/\.ya?ml$/i, 'yaml'],
  [/\.(hcl|tf|nomad)$/i, 'hcl'],
];
const BEGINNINGS: readonly (readonly [RegExp, Language])[] = [
  [/^\s*[{[]/, 'json'],
  [/^\w+( "[^"\n]*")* (= |\{)/m, 'hcl'],
  [/^(---$|[\w-]+:( |$))/m, 'yaml'],
];

/** A guess by the name, then by the first lines. It decides only the colours. */
export function languageOf(name: string, text: string): Language {
  const start = text.slice(0, 500);
  const found =
    ENDINGS.find(([ending]) => ending.test(name)) ??
    BEGINNINGS.find(([beginning]) => beginning.test(start));
  return found?.[1] ?? 'text';
}
