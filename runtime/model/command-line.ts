// Formats suggested commands with shell quoting, so that they can be pasted.

export function commandLine(...words: readonly string[]): string {
  const quoted = words.map((word) => (/^[\w.:=@/+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`));
  return ["systole", ...quoted].join(" ");
}
