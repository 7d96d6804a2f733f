// Resolves the symbolic links that root or the node's user owns, such as /var/run.

import { join } from "node:path";
import { fileCall } from "../../../os/files/resource-files.ts";

/** As many as Linux follows. */
const MAX_LINKS = 40;

export function isTrusted(uid: number): boolean {
  return uid === 0 || uid === process.geteuid?.();
}

/**
 * Resolves the links in a path whose owners `trusts` accepts. Any other link, and a missing component, stays as
 * written. Unlike realpath(3), it follows a link whose target is missing, such as one into a file system that is not
 * mounted.
 */
export async function followTrustedLinks(path: string, trusts = isTrusted): Promise<string> {
  const parts = path.split("/");
  let reached = "/";
  for (let links = 0; parts.length > 0; ) {
    const next = join(reached, parts.shift() ?? "");
    const facts = await fileCall("lstat", next).catch(() => undefined);
    if (facts?.type !== "symlink" || !trusts(facts.uid) || links >= MAX_LINKS) {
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

/** Resolves the links of any owner. A path that exists takes one system call, instead of one for each component. */
export function followLinks(path: string): Promise<string> {
  return fileCall("realpath", path).catch(() => followTrustedLinks(path, () => true));
}
