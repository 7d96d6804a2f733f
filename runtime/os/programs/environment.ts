// Builds the environment of child processes. It is minimal and equal on every node, so that a service behaves the same
// everywhere, and no variable leaks in from whoever started Systole.

const INHERITED = ["PATH", "HOME", "USER", "LOGNAME", "LANG", "TZ", "TMPDIR"];

const DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** Merges the inherited variables, the caller's `added` and the node's `childEnvironment`. */
export function environmentFor(
  childEnvironment: Readonly<Record<string, string>>,
  added: Readonly<Record<string, string>> = {},
): Record<string, string> {
  const environment: Record<string, string> = { PATH: DEFAULT_PATH };
  for (const name of INHERITED) {
    const value = process.env[name];
    if (value !== undefined) environment[name] = value;
  }
  // The node's variables win, because fencing finds its children by them.
  return { ...environment, ...added, ...childEnvironment };
}
