// The rule of `ifMissing`: an existing object must have all that the request states. Nothing else is compared, because
// defaults differ between releases, and later steps of a set-up add to an object.

import { refused } from "../../os/errors.ts";

export interface IfMissing {
  /** If the object exists as requested, succeed without a change. If it differs, fail with `exists`. */
  readonly ifMissing?: boolean;
}

/**
 * Whether each aspect is as requested, by its name. Names appear in messages, so they contain no value, which might be
 * a secret.
 */
export type Matches = Readonly<Record<string, boolean>>;

/** Returns the summary of a request that changes nothing. @throws SystoleError `exists` */
export function requireSame(subject: string, matches: Matches, remedy: string): string {
  const differences = Object.keys(matches).filter((aspect) => !matches[aspect]);
  if (differences.length === 0) return `${subject} exists already. Nothing was changed.`;

  throw refused(
    "exists",
    `${subject} exists, but differs in: ${differences.join(", ")}. Nothing was changed. ${remedy}`,
  );
}

export function isAsStated<Value>(stated: Value | undefined, present: Value | undefined): boolean {
  return stated === undefined || stated === present;
}

type Links = readonly { readonly address: string; readonly port?: number }[];

export function hasLinks(stated: Links, present: Links): boolean {
  return (
    stated.length === present.length &&
    stated.every(({ address, port }, at) => address === present[at]?.address && isAsStated(port, present[at]?.port))
  );
}
