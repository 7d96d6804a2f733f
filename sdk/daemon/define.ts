// `defineDaemon`: builds an ordinary resource agent from the declarations of a daemon.

import type { TObject } from "typebox";
import { unknownMembers } from "../members.ts";
import type { Permissions } from "../permissions.ts";
import { brand, type Plugin } from "../plugin.ts";
import type { ResourceAgentSpec, ResourceReport, ResourceState } from "../resource-agent.ts";
import { definitionProblem, permissionsOf, reloadableOf } from "./declarations.ts";
import { daemonPaths } from "./paths.ts";
import { withRoleNotes } from "./role.ts";
import type { AnyDaemonSpec, DaemonContext, DaemonPermissions, DaemonSpec } from "./spec.ts";
import { monitorDaemon, reloadBySignal, standardVerbs, startDaemon, strayCheck } from "./verbs.ts";

/** The names of the `{placeholders}` in a text. Braces around other text, such as JSON, do not count. */
type Placeholders<Text> = Text extends `${string}{${infer Name}}${infer Rest}`
  ? Exclude<Name, "" | `${string}${'"' | " " | ":" | "," | "{"}${string}`> | Placeholders<Rest>
  : never;

/** Makes a misspelled placeholder a type error that names it. */
type KnownPlaceholders<Schema extends TObject, Used extends string> = {
  readonly [Name in Exclude<
    Used,
    keyof Schema["properties"] | "node" | "resource"
  > as `a parameter for {${Name}}`]: never;
};

/** Removes the members that only a daemon's definition has, which leaves those of an ordinary agent. */
function withoutDeclarations(spec: AnyDaemonSpec): object {
  const declarations =
    /^(command|user|env|directory|address|health|isFull|configuration|data|validate|shutdown|unit|copies)$/;
  return Object.fromEntries(Object.entries(spec).filter(([name]) => !declarations.test(name)));
}

/** Reports a missing `command`. It is probably misspelled, so the message lists the unknown members too. */
function commandProblem(spec: AnyDaemonSpec): string | undefined {
  if (spec.command !== undefined) return undefined;
  return ["it has no command.", ...unknownMembers("resource-agent", { [Symbol.for("systole.daemon")]: spec })].join(
    " ",
  );
}

/**
 * Defines a resource agent for a service that is one process, without running anything. Throws if the declarations
 * contradict each other.
 */
export function defineDaemon<
  Schema extends TObject,
  const P extends Permissions = Record<never, never>,
  Command extends string = string,
  Address extends string = string,
  Url extends string = string,
>(
  spec: DaemonSpec<Schema, P, Command, Address, Url> &
    NoInfer<KnownPlaceholders<Schema, Placeholders<Command> | Placeholders<Address> | Placeholders<Url>>>,
): Plugin<"resource-agent", ResourceAgentSpec<Schema, DaemonPermissions<P>, ResourceState | ResourceReport>>;
export function defineDaemon(spec: AnyDaemonSpec): Plugin<"resource-agent"> {
  const problem = commandProblem(spec) ?? definitionProblem(spec);
  if (problem !== undefined)
    throw Object.assign(new Error(`The daemon ${spec.name} is invalid: ${problem}`), { code: "plugin-manifest" });

  const { reload, promotion } = spec;
  // The resources that have been started, and not monitored since.
  const starting = new Set<string>();
  const standard = (ctx: DaemonContext) => standardVerbs(spec, ctx, starting);
  const verb = (name: "preflight" | "stop") => (ctx: DaemonContext) =>
    spec[name] === undefined ? standard(ctx)[name]() : spec[name](ctx, standard(ctx));

  return brand("resource-agent", {
    // Keeps the declarations, from which the conformance kit derives fake files and a fake server.
    [Symbol.for("systole.daemon")]: spec,
    // No release has bundled a daemon as lax by default, so an upgrade need not warn of it.
    strict: true,
    strayCheck: (ctx: DaemonContext) => strayCheck(spec, ctx),
    ...withoutDeclarations(spec),
    paths: (ctx: DaemonContext) => daemonPaths(spec, ctx),
    permissions: permissionsOf(spec),
    timeouts: { monitor: "10s", start: "30s", stop: "30s", ...spec.timeouts },
    monitor: (ctx: DaemonContext) => monitorDaemon(spec, ctx, standard(ctx)),
    preflight: verb("preflight"),
    start: (ctx: DaemonContext) => startDaemon(spec, ctx, standard(ctx)),
    stop: verb("stop"),
    ...(promotion !== undefined && { promotion: withRoleNotes(promotion) }),
    ...(reload !== undefined && {
      reloadable: spec.reloadable ?? reloadableOf(spec),
      reload: (ctx: DaemonContext) =>
        typeof reload === "function" ? reload(ctx, standard(ctx)) : reloadBySignal(spec, ctx, reload),
    }),
  });
}
