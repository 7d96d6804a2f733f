// Formats suggested commands with shell quoting, so that they can be pasted.

export function commandLine(...args: readonly string[]): string {
  const quoted = args.map((arg) => (/^[\w.:=@/+-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", "'\\''")}'`));
  return ["systole", ...quoted].join(" ");
}
