// Formats commands with shell quoting, so that they can be pasted.

export function shellWords(...words: readonly string[]): string {
  return words.map((word) => (/^[\w.:=@/+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(" ");
}

export function commandLine(...args: readonly string[]): string {
  return shellWords("systole", ...args);
}
