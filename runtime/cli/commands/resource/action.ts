// Handlers of `resource action`, `resource reinit` and `resource reload`.

import * as library from "../../../client/resources/action.ts";
import * as reload from "../../../client/resources/reload.ts";
import { given } from "../../../kernel/objects.ts";
import { asLines } from "../../../model/one-line.ts";
import { askForName } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import { printResult, type SessionOptions, withClient } from "../../session.ts";

export interface ActionFlags extends SessionOptions {
  readonly node?: string;
  readonly timeout: string;
  readonly yes?: true;
}

async function listActions(io: CliIo, options: SessionOptions, id: string): Promise<void> {
  const actions = await withClient(io, options, (session) => library.listActions(session, id));
  const lines = actions.flatMap(({ resource, name, summary, warning }) => [
    `${resource} ${name}: ${summary}`,
    ...(warning === undefined ? [] : [`  Warning: ${warning}`]),
  ]);
  printResult(io, options, { actions }, lines.length === 0 ? `"${id}" offers no actions.` : asLines(lines).trimEnd());
}

export async function reloadResource(io: CliIo, flags: ActionFlags, id: string): Promise<void> {
  const options = given({ node: flags.node, timeout: flags.timeout, signal: io.interrupted() });
  const result = await withClient(io, flags, (session) => reload.reloadResource(session, id, options));
  printResult(io, flags, result, result.summary);
}

export async function runAction(io: CliIo, options: ActionFlags, id: string, name: string | undefined): Promise<void> {
  if (name === undefined) return await listActions(io, options, id);

  const result = await withClient(io, options, (session) =>
    library.runAction(session, id, name, {
      timeout: options.timeout,
      ...given({ node: options.node }),
      confirm: async ({ resource, node, warning }) => {
        if (options.yes) return true;
        io.err(`Warning: ${warning}\n`);
        const what = `This runs "${name}" of "${resource}" on ${node}.`;
        await askForName(io, "the node's name", node, what, "nothing was done");
        return true;
      },
      // A getter, so that Ctrl-C is caught only once the action runs. It then reports that the action may still be
      // running.
      get signal() {
        return io.interrupted();
      },
    }),
  );
  printResult(io, options, result, result.summary);
}
