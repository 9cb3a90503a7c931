/**
 * The latest values that actors publish, for synchronous reads. Each value is immutable and has one
 * owner. Reading wakes nobody: an actor that must react to a change gets a message.
 */

export type Publish<Value> = (value: Value) => void;

/** Returns the only function that replaces this value. Throws if it has an owner already. */
export type Own<Values> = <Name extends keyof Values & string>(name: Name) => Publish<Values[Name]>;

export function createViews<Values extends object>(
  initial: Values,
): { readonly views: Readonly<Values>; readonly own: Own<Values> } {
  const views = { ...initial };
  const owned = new Set<string>();
  return {
    views,
    own: (name) => {
      if (owned.has(name)) throw new Error(`the view ${name} has an owner already`);
      owned.add(name);
      return (value) => {
        views[name] = value;
      };
    },
  };
}
