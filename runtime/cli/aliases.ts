// The names that pcs and crmsh have for our commands. An alias is replaced before the command line is parsed, so it has no code of its own.

import { statSync } from "node:fs";

/** The first alias that fits is taken, so longer ones come first. */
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

/** The words with the command that their alias stands for. */
export function withoutAlias(words: readonly string[]): readonly string[] {
  if (startsNode(words)) return words;
  for (const [alias, command] of ALIASES) {
    const parts = alias.split(" ");
    if (parts.every((part, at) => words[at] === part)) return [...command.split(" "), ...words.slice(parts.length)];
  }
  return words;
}

/** `systole node standby` still runs a node whose configuration file is called `standby`. */
function startsNode([first, file, next = "--"]: readonly string[]): boolean {
  if (first !== "node" || file === undefined || !next.startsWith("-")) return false;
  try {
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

/** The aliases that can follow these words, by their next word, with the words of the command behind each. */
export function aliasesAfter(path: readonly string[]): (readonly [word: string, command: readonly string[]])[] {
  return ALIASES.flatMap(([alias, command]) => {
    const parts = alias.split(" ");
    const word = parts.pop() ?? "";
    return parts.join(" ") === path.join(" ") ? [[word, command.split(" ")] as const] : [];
  });
}

/** For the help of a command: the aliases that begin with its name, or those of the program. Empty if there are none. */
export function aliasHelp(path: readonly string[]): string {
  const rows = aliasesAfter(path).map(([word, command]) => [[...path, word].join(" "), command.join(" ")] as const);
  const width = Math.max(...rows.map(([alias]) => alias.length));
  const lines = rows.map(([alias, command]) => `  systole ${alias.padEnd(width)}  = systole ${command}`);
  return rows.length === 0 ? "" : ["\nAliases:", ...lines].join("\n");
}
