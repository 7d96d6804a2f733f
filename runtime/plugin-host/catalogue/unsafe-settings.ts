// Reads the settings that a plugin declares unsafe (`UnsafeSetting` in the SDK), and tells which of them apply.

import * as Type from "typebox";
import { Check } from "typebox/schema";
import type { UnsafeSetting } from "../../../sdk/mod.ts";
import { renamesOf } from "../../../sdk/parameters.ts";
import { withCurrentNames } from "../../model/records/renamed-parameters.ts";
import { closed } from "../../model/values/schema.ts";
import { rebuildParameters } from "./parameter-schema.ts";
import { parameterProblem, readUsableParameters } from "./parameters.ts";

const MAX_SETTINGS = 32;

const conditions = Type.Record(Type.String(), Type.Union([Type.Boolean(), Type.String()]), { minProperties: 1 });
const settingsSchema = Type.Array(
  closed({
    reason: Type.String({ pattern: "^.+$", maxLength: 1_000 }),
    when: conditions,
    unless: Type.Optional(conditions),
  }),
  { maxItems: MAX_SETTINGS },
);

/** A declared setting. Its regular expressions are compiled as those of parameters are, which bounds their cost. */
export interface DeclaredSetting extends UnsafeSetting {
  readonly patterns: Type.TObject;
}

/**
 * Validates the member `unsafe` of a definition. `others` are the names besides parameters that a condition may use.
 * Throws an error whose message is a clause.
 */
export function readUnsafeSettings(
  declared: unknown,
  parameters: Type.TObject,
  others: readonly string[],
): DeclaredSetting[] | undefined {
  if (declared === undefined) return undefined;
  if (!Check(settingsSchema, declared))
    throw new Error(`unsafe must be a list of at most ${MAX_SETTINGS} objects with reason, when and optionally unless`);

  return declared.map((setting) => {
    const names = [...Object.keys(setting.when).filter((name) => !others.includes(name)), ...acceptingNames(setting)];
    const unknown = names.find((name) => !Object.hasOwn(parameters.properties, name));
    if (unknown !== undefined) throw new Error(`unsafe names ${unknown}, which is not a parameter`);

    const patterns = Object.entries(setting.when).flatMap(([name, pattern]) =>
      typeof pattern === "string" ? [[name, { type: "string", pattern }]] : [],
    );
    return { ...setting, patterns: rebuildParameters({ type: "object", properties: Object.fromEntries(patterns) }) };
  });
}

/** The parameters by which an operator accepts the setting. */
export function acceptingNames({ unless = {} }: UnsafeSetting): string[] {
  return Object.keys(unless);
}

/** Whether these parameters, as they are written, have the setting and do not accept it. */
export function isUnsafe(
  { when, unless = {}, patterns }: DeclaredSetting,
  parameters: Type.TObject,
  written: Readonly<Record<string, string>>,
): boolean {
  const given = new Map(Object.entries(withCurrentNames(written, renamesOf(parameters))));
  const applies = Object.entries(when).every(([name, wanted]) => {
    const value = given.get(name);
    if (typeof wanted === "boolean") return wanted === (value !== undefined);
    return value !== undefined && parameterProblem(patterns, name, value) === undefined;
  });
  if (!applies) return false;

  const { values } = readUsableParameters(parameters, written);
  return !Object.entries(unless).some(([name, value]) => values[name] === value);
}
