// Type helpers for schemas. The types of kernel and services are written twice: as schemas that validate input, and as
// documented types. `Same` proves at compile time that the two are equal, including optional members.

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

/** Deeply read-only version of a type that is derived from a schema. */
export type Immutable<T> = T extends Uint8Array | string
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Immutable<Item>[]
    : T extends object
      ? { readonly [Key in keyof T]: Immutable<T[Key]> }
      : T;
