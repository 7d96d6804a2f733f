// cibsecret: keeps the value of a resource's parameter as a secret of the cluster. `crm resource secret` calls it.

import { ToolError } from "../exit-codes.ts";
import { defineTool, type Tool } from "../tool.ts";

const COMMANDS = ["set", "get", "check", "stash", "unstash", "delete"] as const;
/** The message repeats no argument, because any may be the value. */
const USAGE = `Give "set RESOURCE PARAMETER VALUE", "get|check|stash|unstash|delete RESOURCE PARAMETER", or "sync".`;

const withOptions = defineTool({
  summary: `Keeps the value of a parameter on all nodes, outside the CIB.\n${USAGE}`,
  options: { C: { help: "Do not read or write the CIB" } },
  positional: true,
  run: async (options, context) => {
    if (!context.cib.isLive)
      throw new ToolError("usage", "Secrets belong to the running cluster. Unset CIB_file and CIB_shadow.");

    const [word, ...rest] = options.positional;
    if (word === "sync" && rest.length === 0) return (await import("../secret/commands.ts")).sync(context);

    const command = COMMANDS.find((candidate) => candidate === word);
    const [resource = "", parameter = "", value = ""] = rest;
    if (command === undefined || rest.length !== (command === "set" ? 3 : 2)) throw new ToolError("usage", USAGE);

    const usesCib = !options.has("C");
    if (!usesCib && (command === "stash" || command === "unstash"))
      throw new ToolError("usage", `${command} changes the CIB, so it cannot be used with -C.`);

    // Loaded on demand: the node loads this file to parse each call, and does not need the client library for that.
    const commands = await import("../secret/commands.ts");
    const call = await commands.openCall(context, { resource, parameter }, usesCib);
    if (command === "set") await commands.set(call, value);
    else await commands[command === "delete" ? "remove" : command](call);
    return "ok";
  },
});

/** Options end at the command, so that a value may begin with a dash. */
export const tool: Tool = (name, args) => {
  const at = args.findIndex((arg) => !arg.startsWith("-"));
  return withOptions(name, at < 0 ? args : args.toSpliced(at, 0, "--"));
};
