// Where a path leads by way of symbolic links, as far as somebody who may decide it has made them: /var/run is /run on every machine.

import { lstat, readlink } from "node:fs/promises";
import { join } from "node:path";

/** As many as Linux follows. */
const MOST_LINKS = 40;

/** Links of root, or of whom Systole runs as: nobody else can have put them there. */
export function isTrusted(uid: number): boolean {
  return uid === 0 || uid === process.geteuid?.();
}

/** The path with the links in it followed; a part that is not there, or somebody else's link, stays as it is written. */
export async function followed(path: string): Promise<string> {
  const parts = path.split("/");
  let reached = "/";
  for (let links = 0; parts.length > 0; ) {
    const next = join(reached, parts.shift() ?? "");
    const facts = await lstat(next).catch(() => undefined);
    if (facts?.isSymbolicLink() !== true || !isTrusted(facts.uid) || links >= MOST_LINKS) {
      reached = next;
      continue;
    }
    links += 1;
    const target = await readlink(next);
    if (target.startsWith("/")) reached = "/";
    parts.unshift(...target.split("/"));
  }
  return reached;
}
