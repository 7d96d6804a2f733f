// Confirmation prompts before destructive operations.

import type { ApiClient } from "../client/connection.ts";
import type { Element } from "../kernel/cib/element.ts";
import { EXIT } from "../os/errors.ts";
import { CliFailure, refused } from "./failure.ts";
import type { CliIo } from "./io.ts";

export async function askYes(io: CliIo, question: string): Promise<boolean> {
  const answer = await io.ask(`${question} (yes or no) `);
  return answer === "yes" || answer === "y";
}

/**
 * Asks before services that run are stopped or moved. Whoever agreed to that is not asked again when the change is made anew.
 * @throws CliFailure unless the person agrees
 */
export function askerFor(io: CliIo): (client: ApiClient, now: Element, next: Element) => Promise<void> {
  let agreed = "";
  return async (client, now, next) => {
    // The scheduler is large.
    const { disturbances } = await import("./commands/cib/plan.ts");
    const { actions, lines } = disturbances(now, next);
    if (actions.length === 0 || lines.join("\n") === agreed) return;
    const { estimateDowntime, interruptionText } = await import("../client/change/downtime.ts");
    const interruptions = await estimateDowntime(client, actions);
    io.err(`${["This interrupts services:", ...lines, ...interruptions.map(interruptionText)].join("\n")}\n`);
    if (!(await askYes(io, "Go on?"))) throw refused("not-confirmed", "Nothing was changed.");
    agreed = lines.join("\n");
  };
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
    throw new CliFailure("usage", EXIT.usage, text);
  }
  const answer = await io.ask(`${warning} Type ${what} to go on: `);
  if (answer?.trim() !== name) throw refused("not-confirmed", `That is not its name, so ${otherwise}.`);
}
