// `systole completion`: prints a shell's completion script, and answers that script's queries.

import { Argument, type Command } from "commander";
import type { CliIo } from "../io.ts";
import { nodeVerb } from "../options.ts";
import type { SessionOptions } from "../session.ts";
import { type Outline, SHELLS, type Shell } from "./types.ts";

export function completionCommand(io: CliIo, outline: Outline): Command {
  return nodeVerb("completion", "print a shell completion script", [
    "source <(systole completion bash)    # in ~/.bashrc",
    "source <(systole completion zsh)     # in ~/.zshrc, after compinit",
    "systole completion fish | source     # in ~/.config/fish/config.fish",
  ])
    .addArgument(new Argument("<shell>", "your shell").choices(SHELLS))
    .argument("[words...]", "the command line so far, when the script asks for completions")
    .action(async (shell: Shell, words: readonly string[], options: SessionOptions) => {
      if (words.length === 0) return io.out((await import("./scripts.ts")).SCRIPTS[shell]);
      const { complete } = await import("./complete.ts");
      const found = await complete(io, options, outline, shell, words);
      io.out(found.map((word) => `${word}\n`).join(""));
    });
}
