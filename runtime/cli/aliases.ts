// Aliases for the command names of pcs and crmsh. They are expanded before the command line is parsed.

import { statSync } from "node:fs";

/** The first match wins, so longer aliases come first. */
export const ALIASES: readonly (readonly [alias: string, command: string])[] = [
  ["resource enable", "resource start"],
  ["resource disable", "resource stop"],
  ["resource refresh", "resource cleanup"],
  ["resource status", "resource list"],
  ["resource config", "resource show"],
  ["node standby", "standby"],
  ["node unstandby", "online"],
  ["node online", "online"],
  ["unstandby", "online"],
  ["quorum status", "quorum"],
  ["stonith fence", "fence"],
  ["stonith confirm", "fence confirm"],
  ["stonith level", "fence level"],
  ["stonith list", "fence-device show"],
  ["stonith status", "fence-device show"],
  ["stonith config", "fence-device show"],
  ["stonith", "fence-device"],
];

/** Expands an alias at the start of the arguments. */
export function withoutAlias(words: readonly string[]): readonly string[] {
  if (startsNode(words)) return words;
  for (const [alias, command] of ALIASES) {
    const parts = alias.split(" ");
    if (parts.every((part, at) => words[at] === part)) return [...command.split(" "), ...words.slice(parts.length)];
  }
  return words;
}

/**
 * Whether the arguments mean `systole node FILE` with an existing file. Such a call is no alias, even if the
 * configuration file is called `standby`.
 */
function startsNode([first, file, next = "--"]: readonly string[]): boolean {
  if (first !== "node" || file === undefined || !next.startsWith("-")) return false;
  try {
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

/** The aliases below this command path: the next argument of each, and the command that it expands to. */
export function aliasesAfter(path: readonly string[]): (readonly [word: string, command: readonly string[]])[] {
  return ALIASES.flatMap(([alias, command]) => {
    const parts = alias.split(" ");
    const word = parts.pop() ?? "";
    return parts.join(" ") === path.join(" ") ? [[word, command.split(" ")] as const] : [];
  });
}

/** The help section on the aliases below a command path. Empty if there are none. */
export function aliasHelp(path: readonly string[]): string {
  const rows = aliasesAfter(path).map(([word, command]) => [[...path, word].join(" "), command.join(" ")] as const);
  const width = Math.max(...rows.map(([alias]) => alias.length));
  const lines = rows.map(([alias, command]) => `  systole ${alias.padEnd(width)}  = systole ${command}`);
  return rows.length === 0 ? "" : ["\nAliases:", ...lines].join("\n");
}
