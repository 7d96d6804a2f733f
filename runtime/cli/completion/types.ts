// Types shared by the parts of shell completion.

import type { Command } from "commander";

export const SHELLS = ["bash", "zsh", "fish"] as const;
export type Shell = (typeof SHELLS)[number];

/** The part of the command line before the cursor. */
export interface CompletionContext {
  /** The command without `systole`: `resource create`. */
  readonly command: string;
  /** The arguments before the word being completed. */
  readonly args: readonly string[];
  /** The values of `--param` and similar options so far, and the flags that take no value. */
  readonly given: readonly string[];
  /** The line has --host, so the names of this machine's cluster would be wrong. */
  readonly hasHost: boolean;
}

/** Builds as much of the command tree as is needed to complete a line whose first argument is `name`. */
export type Outline = (name: string | undefined) => Promise<Command>;
