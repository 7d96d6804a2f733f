// The interface with which a module lists its operations for `systole/client`. It is passed in, not imported, so that
// commands call the same operations without loading a schema.

import type { Static, TSchema } from "typebox";
import type { Session } from "../session.ts";
import type * as schemas from "./argument-schemas.ts";

/** Drops `readonly` and optionality, so that a member missing on either side makes two types differ. */
type Shape<T> = T extends AbortSignal | ((...args: never) => unknown)
  ? "opaque"
  : T extends object
    ? { -readonly [K in keyof T]-?: Shape<Exclude<T[K], undefined>> }
    : T;
type Statics<Schemas> = { [K in keyof Schemas]: Schemas[K] extends TSchema ? Static<Schemas[K]> : never };
type IfSame<A, B, Then> = [A, B] extends [B, A] ? Then : never;

/** A call as errors show it: `add(tag, ids)`. Compiles only if the schemas match the types of the arguments. */
export type Usage<Args, Schemas> = IfSame<Shape<Args>, Shape<Statics<Schemas>>, string>;

type Operation<Args extends unknown[], Result> = (session: Session, ...args: Args) => Result;

export interface Binder extends Readonly<typeof schemas> {
  /** Binds an operation to the session. */
  bind<Args extends unknown[], Result>(operation: Operation<Args, Result>): (...args: Args) => Result;
  /** Like `bind`, but the method throws `usage` for wrong arguments. */
  checked<Args extends unknown[], Result, Schemas extends TSchema[]>(
    operation: Operation<Args, Result>,
    usage: Usage<Args, Schemas>,
    ...schemas: Schemas
  ): (...args: Args) => Result;
}
