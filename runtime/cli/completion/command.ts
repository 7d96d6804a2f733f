// `systole completion`: prints a shell's completion script, and answers that script's queries.

import type { Command } from "commander";
import type { CliIo } from "../io.ts";
import { localVerb } from "../options.ts";
import type { SessionOptions } from "../session.ts";
import { SHELLS } from "./types.ts";

export function completionCommand(outline: (io: CliIo, name: string | undefined) => Promise<Command>) {
  return localVerb("completion", "print a shell completion script", [
    "source <(systole completion bash)    # in ~/.bashrc",
    "source <(systole completion zsh)     # in ~/.zshrc, after compinit",
    "systole completion fish | source     # in ~/.config/fish/config.fish",
  ])
    .harmless()
    .choice("<shell>", "your shell", SHELLS)
    .argument("[words...]", "the command line so far, when the script asks for completions")
    .action(async (io, options: SessionOptions, shell, words) => {
      if (words.length === 0) return io.data((await import("./scripts.ts")).SCRIPTS[shell]);
      const { complete } = await import("./complete.ts");
      const found = await complete(io, options, (name) => outline(io, name), shell, words);
      io.data(found.map((word) => `${word}\n`).join(""));
    });
}
