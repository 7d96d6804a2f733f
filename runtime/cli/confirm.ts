// Confirmation prompts before destructive operations.

import { refused, SystoleError } from "../os/errors.ts";
import type { CliIo } from "./io.ts";

export async function askYes(io: CliIo, question: string): Promise<boolean> {
  const answer = await io.ask(`${question} (yes or no) `);
  return answer === "yes" || answer === "y";
}

/** Requires typing a name after a warning. `what` labels the name, `otherwise` says what did not happen. */
export async function askForName(
  io: CliIo,
  what: string,
  name: string,
  warning: string,
  otherwise: string,
): Promise<void> {
  if (!io.inIsTerminal) {
    const text = `There is no terminal to ask for confirmation, so ${otherwise}. To go on, add --yes.`;
    throw new SystoleError("usage", text);
  }
  const answer = await io.ask(`${warning} Type ${what} to go on: `);
  if (answer?.trim() !== name) throw refused("not-confirmed", `That is not its name, so ${otherwise}.`);
}
