/** How the history names objects. */

/** Kind and name in `KIND/NAME`. The kind is in lower case, as the store has it and rights expect it. */
export function entryNamed(name: string): { readonly Kind: string; readonly Name: string } {
  const slash = name.indexOf('/');
  return { Kind: name.slice(0, slash).toLowerCase(), Name: name.slice(slash + 1) };
}
