// Compares the parameters of two versions of a plugin, and finds the resources, devices and alerts that each difference
// affects.

import type { Renames } from "../../../sdk/parameters.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { isPluginKind } from "../../model/plugin-kinds.ts";
import type { LockedPlugin } from "../../model/records/plugin-lock.ts";
import { renamesIn, synonymsOf } from "../../model/records/renamed-parameters.ts";
import { hasCode } from "../../os/errors.ts";
import type { ParameterDescription } from "../../plugin-host/contracts.ts";
import { configuredUses, type Use } from "../../plugin-host/uses.ts";
import type { Connection } from "../connection.ts";
import type { Plugin } from "./catalogue.ts";
import { OFFER_TIMEOUT_MS } from "./offer.ts";

type Parameters = readonly ParameterDescription[];

export interface ParameterChange {
  /** The parameter's name in the new version, or in the old version if it is removed. */
  readonly name: string;
  /** `required`, `optional`, `secret` and `not-secret` say what it has become. */
  readonly change:
    | "added"
    | "removed"
    | "renamed"
    | "deprecated"
    | "required"
    | "optional"
    | "secret"
    | "not-secret"
    | "type"
    | "default"
    | "limits";
  /**
   * The old and new name, type, default or limits. `after` is the type for `added`, and the advice for `deprecated`.
   */
  readonly before?: string;
  readonly after?: string;
  /** The ids of the resources or alerts that set the parameter; for `required` and `default`, of those that do not. */
  readonly affected: readonly string[];
}

/** Undefined if the node cannot load that version. */
export async function describeVersion(
  connection: Connection,
  name: string,
  sha512: string,
): Promise<Plugin | undefined> {
  try {
    const { plugins } = await connection.call("plugin-version", { sha512 }, { timeoutMs: OFFER_TIMEOUT_MS });
    return plugins.find((plugin) => plugin.name === name && plugin.file === sha512 && plugin.verbs.length > 0);
  } catch (error) {
    if (hasCode(error, "plugin-invalid")) return undefined;
    throw error;
  }
}

export function changesInUse(
  cib: Element,
  { kind, name }: LockedPlugin,
  before: Parameters,
  after: Parameters,
): ParameterChange[] {
  return parameterChanges(before, after, isPluginKind(kind) ? configuredUses(cib, { kind, name }) : []);
}

/** The changes that make the trial of an update refuse the configured parameters. It may also refuse a value. */
export function breakingChanges(changes: readonly ParameterChange[], after: Parameters): ParameterChange[] {
  return changes.filter(({ change, before, affected }) => {
    const isUnknownName = change === "renamed" && !after.some(({ name }) => name === before);
    return affected.length > 0 && (isUnknownName || change === "removed" || change === "required");
  });
}

export function revertHint(plugin: string): string {
  return `To go back to the earlier names: systole plugin rename-parameters ${plugin} --revert`;
}

/**
 * Lists the differences between the parameters of two versions. A parameter is matched under its former names too.
 * `uses`: the resources and alerts that use the plugin, with the parameters that each sets.
 */
export function parameterChanges(before: Parameters, after: Parameters, uses: readonly Use[]): ParameterChange[] {
  const earlier = renamesIn(before);
  const renames = renamesIn(after);
  const isCurrent = ({ renamedTo }: ParameterDescription): boolean => renamedTo === undefined;
  const accepted = new Set(after.map(({ name }) => name));
  const users = (names: readonly string[], isSet = true): string[] => {
    const found = uses.filter(({ parameters }) => names.some((name) => Object.hasOwn(parameters, name)) === isSet);
    return [...new Set(found.map(({ id }) => id))].sort();
  };

  const kept = after.filter(isCurrent).flatMap((now): ParameterChange[] => {
    const { name } = now;
    const was = predecessorOf(name, renames, before);
    if (was === undefined) {
      const added = { name, change: "added", after: now.type, affected: [] } as const;
      return now.required ? [added, { name, change: "required", affected: users([name], false) }] : [added];
    }

    const names = [...synonymsOf(name, renames), ...synonymsOf(was.name, earlier)];
    const setters = users(names);
    const others = users(names, false);
    const renamed = { name, change: "renamed", before: was.name, after: name, affected: users([was.name]) } as const;
    const changes = differences(was, now).map((difference) => {
      const affected =
        difference.change === "optional" ? [] : ["required", "default"].includes(difference.change) ? others : setters;
      return { name, ...difference, affected };
    });
    return was.name === name ? changes : [renamed, ...changes];
  });

  const isRenamed = (name: string): boolean =>
    kept.some((entry) => entry.change === "renamed" && entry.before === name);
  const removed = before.filter(({ name }) => !accepted.has(name) && !isRenamed(name));
  return [...kept, ...removed.map(({ name }) => ({ name, change: "removed", affected: users([name]) }) as const)];
}

/** The old version's description of a parameter, under its present name or a former name. */
function predecessorOf(name: string, renames: Renames, before: Parameters): ParameterDescription | undefined {
  const found = synonymsOf(name, renames)
    .flatMap((synonym) => before.filter((parameter) => parameter.name === synonym))
    .at(-1);
  return before.find((parameter) => parameter.name === found?.renamedTo) ?? found;
}

function differences(
  was: ParameterDescription,
  now: ParameterDescription,
): Omit<ParameterChange, "name" | "affected">[] {
  const wasSecret = was.type === "secret";
  const isSecret = now.type === "secret";
  const values = {
    type: [was.type, now.type].map((type) => (type === "secret" ? "string" : type)),
    // The default of a secret is never shown.
    default: wasSecret || isSecret ? [] : [was.default, now.default],
    limits: [was.limits, now.limits],
  };

  return [
    ...(was.required === now.required ? [] : [{ change: now.required ? "required" : "optional" } as const]),
    ...(wasSecret === isSecret ? [] : [{ change: isSecret ? "secret" : "not-secret" } as const]),
    ...(["type", "default", "limits"] as const).flatMap((change) => {
      const [before, after] = values[change];
      return before === after ? [] : [{ change, ...given({ before, after }) }];
    }),
    ...(now.deprecated === undefined || was.deprecated !== undefined
      ? []
      : [{ change: "deprecated", after: now.deprecated } as const]),
  ];
}
