/** A value that may hold secrets. Whatever prints or walks the wrapper does not find it. */
export class Concealed<T> {
  readonly #value: T;

  constructor(value: T) {
    this.#value = value;
  }

  get value(): T {
    return this.#value;
  }
}
