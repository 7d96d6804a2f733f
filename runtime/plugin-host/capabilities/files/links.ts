// Resolves the symbolic links that root or the node's user owns, such as /var/run.

import { join } from "node:path";
import { fileCall } from "../../../os/files/resource-files.ts";

/** As many as Linux follows. */
const MAX_LINKS = 40;

export function isTrusted(uid: number): boolean {
  return uid === 0 || uid === process.geteuid?.();
}

/** A missing component, or another user's link, stays as written. */
export async function followTrustedLinks(path: string): Promise<string> {
  const parts = path.split("/");
  let reached = "/";
  for (let links = 0; parts.length > 0; ) {
    const next = join(reached, parts.shift() ?? "");
    const facts = await fileCall("lstat", next).catch(() => undefined);
    if (facts?.type !== "symlink" || !isTrusted(facts.uid) || links >= MAX_LINKS) {
      reached = next;
      continue;
    }
    links += 1;
    const target = await fileCall("readlink", next);
    if (target.startsWith("/")) reached = "/";
    parts.unshift(...target.split("/"));
  }
  return reached;
}
