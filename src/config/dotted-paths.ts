/** Fields of nested objects by dotted paths, as rows name them: `dns.nodeTtlMs`. */

type Holder = Record<string, unknown>;

type FirstName<Path> = Path extends `${infer Name}.${string}` ? Name : Path;

type Below<Flat, Name extends string> = {
  [Path in keyof Flat as Path extends `${Name}.${infer Rest}` ? Rest : never]: Flat[Path];
};

/** `{ a: { b: number } }` for `{ 'a.b': number }`. */
export type Nested<Flat> = {
  readonly [Name in FirstName<keyof Flat> & string]: Name extends keyof Flat
    ? Flat[Name]
    : Nested<Below<Flat, Name>>;
};

export function valueAt(root: object, path: string): unknown {
  return path.split('.').reduce<unknown>((holder, name) => (holder as Holder)[name], root);
}

/** Adds a field, and the objects on the way to it. Throws if the field exists. */
export function addAt(root: object, path: string, value: unknown): void {
  const names = path.split('.');
  const last = names.pop() as string;
  let holder = root as Holder;
  for (const name of names) {
    holder[name] ??= {};
    holder = holder[name] as Holder;
  }
  if (Object.hasOwn(holder, last)) throw new TypeError(`${path} has two sources`);
  holder[last] = value;
}
