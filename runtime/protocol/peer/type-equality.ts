// Proves at compile time that a schema equals a type, including optional members. It is for types that cannot be
// derived from their schemas, such as those of the kernel, which imports no package.

/** A type with `readonly` ignored and "optional" made visible, so that mutual assignability means equality. */
type Shape<T> = T extends string
  ? T
  : T extends Uint8Array
    ? "bytes"
    : T extends readonly (infer Item)[]
      ? { readonly items: Shape<Item> }
      : T extends object
        ? {
            readonly [Key in keyof T]-?: {
              readonly optional: { readonly [_ in Key]?: unknown } extends Pick<T, Key> ? true : false;
              readonly value: Shape<T[Key]>;
            };
          }
        : T;

/** `true` when the two types are the same but for `readonly`. */
export type Same<A, B> = [Shape<A>] extends [Shape<B>] ? ([Shape<B>] extends [Shape<A>] ? true : false) : false;

/** Does not compile unless its argument is `true`. */
export type Proven<T extends true> = T;
