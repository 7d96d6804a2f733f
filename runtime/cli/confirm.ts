// Confirmation prompts before destructive operations.

import { setTimeout as sleep } from "node:timers/promises";
import { refused, SystoleError } from "../os/errors.ts";
import { control } from "../os/terminal.ts";
import type { CliIo } from "./io.ts";

const COUNTDOWN_SECONDS = 5;

/** Gives the operator time to cancel. @throws SystoleError `not-confirmed` on Ctrl-C */
export async function countDown(io: CliIo): Promise<void> {
  const signal = io.interrupted();
  for (let left = COUNTDOWN_SECONDS; left > 0 && !signal.aborted; left -= 1) {
    io.err(`${control("\r")}Going ahead in ${left} s. Press Ctrl-C to cancel. `);
    await sleep(1_000, undefined, { signal }).catch(() => undefined);
  }
  io.err("\n");
  if (signal.aborted) throw refused("not-confirmed", "Cancelled. Nothing was changed.");
}

export async function askYes(io: CliIo, question: string): Promise<boolean> {
  const answer = await io.ask(`${question} (yes or no) `);
  return answer === "yes" || answer === "y";
}

/**
 * Has the operator confirm by typing `name`.
 * @param what What to type, such as "the node's name".
 * @param otherwise What a refusal means, such as "nothing was changed".
 */
export async function askForName(
  io: CliIo,
  what: string,
  name: string,
  warning: string,
  otherwise: string,
): Promise<void> {
  if (!io.inIsTerminal) {
    const text = `There is no terminal to ask for confirmation, so ${otherwise}. To continue, add --yes.`;
    throw new SystoleError("usage", text);
  }
  const answer = await io.ask(`${warning} Type ${what} to continue: `);
  if (answer?.trim() !== name) throw refused("not-confirmed", `The name does not match, so ${otherwise}.`);
}
