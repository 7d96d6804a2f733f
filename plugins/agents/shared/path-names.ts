// Operations on the text of absolute paths. They follow no symbolic link.

/** Resolves each path against the previous one, and the first against the root. */
export function resolvePath(...paths: readonly string[]): string {
  const joined = paths.reduce((base, path) => (path.startsWith("/") ? path : `${base}/${path}`), "");
  const segments: string[] = [];
  for (const segment of joined.split("/")) {
    if (segment === "..") segments.pop();
    else if (segment !== "" && segment !== ".") segments.push(segment);
  }
  return `/${segments.join("/")}`;
}

export function parentOf(path: string): string {
  return resolvePath(path, "..");
}
