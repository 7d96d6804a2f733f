// The warnings for a strict plugin that replaces a lax one (docs/reference/standard-apis.md). A lax plugin is a bundle
// of release 0.4.0 or earlier whose definition lacks `strict: true`.

const DIFFERENCES = [
  "An unsupported option or function of a standard API throws.",
  "unlink, rmdir, and rm without force, throw ENOENT for a missing file.",
  "A path such as a/../b, or a final slash after a file, throws.",
  "A write stream throws if its file was renamed or removed.",
  "copyFile onto a file copies the mode.",
  "env of node:child_process replaces the environment, unless it is made from process.env.",
  "{ ...process.env, HOME: undefined } throws, and likewise the node's other variables.",
  "A variable that the plugin sets in process.env reaches programs.",
  "exec runs sh instead of bash, and reports a missing program by the exit code 127.",
  "node:child_process waits for a background process that holds the output open.",
  "A TLS option that needs the permission legacyTls is denied without it.",
  "checkServerIdentity of node:tls replaces the check of the name.",
  "Waiting for an event of another call fails the waiting call.",
  "Options for a function of ctx that takes none throw.",
];

/** `isCertain` is false if one of the versions could not be inspected. */
export function strictnessWarnings(name: string, isCertain: boolean): string[] {
  const lead = isCertain
    ? `This version of ${name} is strict, and the one that it replaces is not. Check its code`
    : `If this version of ${name} is strict, and the one that it replaces is not, check its code`;
  return [
    `${lead} for the differences below. The trial runs no start, stop or fencing, and a node whose stop throws is fenced.`,
    ...DIFFERENCES.map((difference) => `When strict: ${difference}`),
  ];
}
