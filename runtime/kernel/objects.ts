// Plain objects and their members. An absent member and one that is undefined are two things, in types (exactOptionalPropertyTypes) as in
// what goes over the wire, so members are left out that have nothing to say.

/** Required as it was where it cannot be undefined, and absent instead of undefined otherwise. */
type Given<T> = { [K in keyof T as undefined extends T[K] ? never : K]: T[K] } & {
  [K in keyof T as undefined extends T[K] ? K : never]?: Exclude<T[K], undefined>;
};

/** The members that are not undefined, to be spread: `{ name, ...given({ node, reason }) }`. */
export function given<T extends object>(members: T): Given<T>;
export function given(members: object): object {
  // A loop: this is on the way of every message and call.
  const defined: Record<string, unknown> = {};
  for (const name in members) {
    const value: unknown = Reflect.get(members, name);
    if (value !== undefined) defined[name] = value;
  }
  return defined;
}

/** Whether it is an object with members, and no list. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
