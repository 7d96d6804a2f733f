// Builders for commands with the common flags: --json, --socket, --host, --reason, --plan, --yes, --wait and
// --if-missing.

import { Command, Option } from "commander";
import { assert } from "../kernel/assert.ts";
import { SystoleError } from "../os/errors.ts";
import { DEFAULT_SOCKET } from "../os/paths.ts";
import { type AnyDefinition, Definition, harmlessCommands } from "./definition.ts";

/** A group of subcommands. */
export function commandGroup(name: string, description: string, members: readonly AnyDefinition[]): Definition {
  return new Definition(() => new Command(name).description(description)).subcommands(members);
}

/** A command with its description, --json, and an example. */
export function verb(name: string, description: string, examples: readonly string[]): Definition {
  return new Definition(() => new Command(name).description(description))
    .option("--json", "print one JSON document instead of text")
    .epilogue(`\nExample${examples.length === 1 ? "" : "s"}:\n${examples.map((each) => `  ${each}`).join("\n")}`);
}

/** A command that talks to the node of this machine, and to no other. */
export function localVerb(name: string, description: string, examples: readonly string[]): Definition {
  return verb(name, description, examples).addOption(
    new Option("--socket <path>", `control socket of the node (or SYSTOLE_SOCKET; default ${DEFAULT_SOCKET})`),
  );
}

const HOST = "--host <host>";

/** A command that talks to a running node. It must not take this machine's files or programs for those of the node. */
export function nodeVerb(name: string, description: string, examples: readonly string[]): Definition {
  return localVerb(name, description, examples).option(HOST, "use the node of that machine, through ssh", onlyHost);
}

function onlyHost(host: string, previous: string | undefined): string {
  if (previous === undefined) return host;
  const text = 'This command takes one --host. Only "status", "config plan" and "config apply" take several.';
  throw new SystoleError("usage", text);
}

/** Lets a `nodeVerb` take --host more than once. Its handler then gets `hosts`. */
export function withSeveralHosts(command: Command): void {
  const hosts: string[] = [];
  const option = command.options.find(({ flags }) => flags === HOST);
  assert(option !== undefined, "the command has --host");
  option.description += "; repeat it for several sites";
  option.argParser((host) => {
    hosts.push(host);
    if (hosts.length > 1) command.setOptionValue("hosts", hosts);
    return host;
  });
}

/** Makes a command without --host explain that. A group of subcommands, which has no --json, is left as it is. */
export function refuseHost(command: Command): void {
  const has = (flag: string) => command.options.some(({ long }) => long === flag);
  if (has("--host") || !has("--json")) return;

  const refuse = (host: string): never => {
    const text = `This command works on the machine where it runs, so it takes no --host. Nothing was done. Log in to ${host}, and run it there.`;
    throw new SystoleError("usage", text);
  };
  command.addOption(new Option(HOST).hideHelp().argParser(refuse));
}

/** A command that only reads from a running node. */
export function readVerb(name: string, description: string, examples: readonly string[]): Definition {
  return nodeVerb(name, description, examples).harmless();
}

/**
 * A command that changes the configuration. --accept-loss is hidden: only a node that is alone in the unfenced mode
 * needs it, and that node's refusal names the flag.
 */
export function changeVerb(name: string, description: string, examples: readonly string[]): Definition {
  return nodeVerb(name, description, examples).configure(withChangeFlags);
}

export function withChangeFlags(command: Command): void {
  command
    .option("--reason <text>", "the reason, recorded in systole cib history")
    .addOption(new Option("--accept-loss").hideHelp());
}

/** A change that can be previewed. */
export function previewVerb(name: string, description: string, examples: readonly string[]): Definition {
  return changeVerb(name, description, examples)
    .option("--plan", "only show what would change, and what the cluster would do then")
    .option("--yes", "do not ask before services stop or move");
}

/** A change that may demote an instance, so an agent can veto it. */
export function planVerb(name: string, description: string, examples: readonly string[]): Definition {
  return previewVerb(name, description, examples).addOption(forceSwitchover());
}

const FORCE_SWITCHOVER = "--force-switchover";

export function forceSwitchover(): Option {
  return new Option(
    FORCE_SWITCHOVER,
    "do not ask the promoted instance whether a switchover or the stop of a replica is safe",
  );
}

/**
 * Offers --force-switchover under the shorter name --force, unless the command's --force has another meaning already:
 * overriding a name check must not imply accepting data loss.
 */
export function offerForce(command: Command): void {
  const named = (flag: string) => command.options.find(({ long }) => long === flag);
  const option = named(FORCE_SWITCHOVER);
  if (option === undefined || named("--force") !== undefined) return;
  option.hideHelp();
  command.addOption(new Option("--force", option.description).implies({ forceSwitchover: true }));
  command.setOptionValue("forceFlag", "--force");
}

export const WAIT_HELP = "wait for the result; exit code 1 if it fails";

/** A change that waits for its result only with --wait. */
export function waitVerb(name: string, description: string, examples: readonly string[]): Definition {
  return planVerb(name, description, examples).option("--wait", WAIT_HELP);
}

/** Adds a --wait that waits until the cluster is idle. For requests that are not a `Change`, and so have no goal. */
export function withIdleWait(command: Command): void {
  command.addOption(
    new Option("--wait", "wait until the cluster has nothing left to do").implies({ awaitsIdle: true }),
  );
}

/** Adds --if-missing, which every command that creates something has. */
export function withIfMissing(command: Command): void {
  command.option("--if-missing", "if it exists as given, succeed without a change");
}

/**
 * Lets every command that changes something accept --yes, --wait and --no-wait. The flags that a command has not
 * defined itself are hidden from its help.
 */
export function acceptCommonFlags(command: Command): void {
  const has = (flag: string) => command.options.some(({ long }) => long === flag);
  // A harmless command changes something only if it creates (--if-missing) or starts (--reason) something. Any other
  // command does, except a group of subcommands, which has no --json.
  const isChanging = harmlessCommands.has(command) ? has("--if-missing") || has("--reason") : has("--json");
  if (!isChanging) return;

  // The order matters: if --no-wait is defined before --wait, Commander makes waiting the default.
  for (const flag of ["--yes", "--wait", "--no-wait"]) if (!has(flag)) command.addOption(new Option(flag).hideHelp());
}
