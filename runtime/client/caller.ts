// Identifies the caller for the history. The node learns the peer's user from the operating system (api/access.ts). A
// client may add detail, such as who invoked sudo; that is recorded beside the verified user, never instead.

import { hostname, userInfo } from "node:os";

let cachedUser: string | undefined;

/** `root@n1`. Cached, because every change needs it. */
export function thisUser(): string {
  cachedUser ??= lookUp();
  return cachedUser;
}

function lookUp(): string {
  try {
    return `${userInfo().username}@${hostname()}`;
  } catch {
    // A user id need not have a name.
    return `uid ${process.getuid?.() ?? "unknown"}@${hostname()}`;
  }
}

/** The verified user, followed by the claimed caller if that differs. */
export function recordedWho(claimed: string, user = thisUser()): string {
  return claimed === user || claimed === "" ? user : `${user} (for ${claimed})`;
}

export interface Author {
  /** The caller that was claimed, or else the verified user. */
  readonly author: string;
  /** The verified user, if another caller was claimed. */
  readonly account?: string;
  /** The cluster has made the change itself. No client can claim that, because a verified user has a host. */
  readonly byCluster: boolean;
}

/** The inverse of `recordedWho`. */
export function splitWho(who: string): Author {
  const [, account, author] = /^([^@]*@\S*) \(for (.*)\)$/s.exec(who) ?? [];
  if (account === undefined || author === undefined) return { author: who, byCluster: !who.includes("@") };
  return { author, account, byCluster: false };
}
