// The command line that is equivalent to an action.

import { constraintWords } from "../../client/forms/constraint.ts";
import { commandLine } from "../../model/command-line.ts";
import type { Action, ActionOf } from "./contract.ts";

type IsSecret = (name: string, value: string) => boolean;

/** A secret becomes a shell variable that has to be set, so that a pasted command never writes a placeholder. */
export function commandOf(action: Action, isSecret: IsSecret): string {
  if (action.action === "properties") return Object.entries(action.values).map(propertyCommand).join(" && ");
  const pairs = "parameters" in action ? Object.entries(action.parameters) : [];
  const plain = pairs.filter(([name, value]) => !isSecret(name, value));
  const secret = pairs.filter((pair) => !plain.includes(pair));
  const variables = secret.map(([name]) => {
    const assignment = commandLine("--param", `${name}=`).replace(/^systole/, "");
    return `${assignment}"\${SECRET_${name.toUpperCase().replace(/\W/g, "_")}:?}"`;
  });
  return commandLine(...wordsOf(action), ...pairFlags("--param", plain)) + variables.join("");
}

function propertyCommand([name, value]: readonly [string, string]): string {
  return value === "" ? commandLine("property", "delete", name) : commandLine("property", "set", name, value);
}

/** The values of `--op`. */
export function timeoutOptions({ timeouts = {} }: ActionOf<"update">): string[] {
  return Object.entries(timeouts).map(([operation, timeout]) => `${operation} timeout=${timeout}`);
}

function wordsOf(action: Exclude<Action, ActionOf<"properties">>): string[] {
  switch (action.action) {
    case "start":
    case "stop":
    case "restart":
    case "clear":
    case "cleanup":
      return ["resource", action.action, action.resource];
    case "move": {
      const { resource, to, from, promoted, lifetime } = action;
      return ["resource", "move", resource, ...(to === undefined ? [] : [to]), ...flags({ from, promoted, lifetime })];
    }
    case "standby":
    case "online":
      return [action.action, action.node];
    case "maintenance":
      return ["maintenance", action.enabled ? "on" : "off", ...flags({ node: action.node })];
    case "fence":
      return ["fence", action.node, ...flags({ action: action.power })];
    case "confirm-fence":
      return ["fence", "confirm", action.node];
    case "create": {
      const { resource, agent, group, clone, disabled } = action;
      const placement = flags({ group, clone: clone === "clone", promotable: clone === "promotable", disabled });
      return [nounOf(action), "create", resource, agent, ...placement, ...settings(action)];
    }
    case "update":
      return [
        nounOf(action),
        "update",
        action.resource,
        ...settings(action),
        ...timeoutOptions(action).flatMap((text) => ["--op", text]),
      ];
    case "delete":
      return [nounOf(action), "delete", action.resource, ...flags({ force: action.force })];
    case "add-constraint":
      return ["constraint", "add", ...constraintWords(action.constraint), ...flags({ id: action.id })];
    case "remove-constraint":
      return ["constraint", "remove", action.id];
    case "undo":
      return ["cib", "undo", `${action.number}`];
  }
}

function nounOf({ kind }: ActionOf<"create" | "update" | "delete">): string {
  return kind === "fence-device" ? "fence-device" : "resource";
}

function settings({ meta, monitor }: ActionOf<"create" | "update">): string[] {
  return [...flags({ monitor, "no-monitor": monitor === false }), ...pairFlags("--meta", Object.entries(meta))];
}

function flags(values: Readonly<Record<string, string | boolean | undefined>>): string[] {
  return Object.entries(values).flatMap(([name, value]) => {
    if (typeof value === "string") return [`--${name}`, value];
    return value ? [`--${name}`] : [];
  });
}

function pairFlags(flag: string, pairs: readonly (readonly [string, string])[]): string[] {
  return pairs.flatMap(([name, value]) => [flag, `${name}=${value}`]);
}
