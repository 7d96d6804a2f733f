// Joins a resource's redacted settings with their descriptions and defaults, for display.

import { given } from "../../kernel/objects.ts";
import { oneLine, plainText } from "../../model/one-line.ts";
import { BLOT } from "../../model/secrets.ts";
import { RESOURCE_META_DESCRIPTIONS } from "../../model/validate/option-descriptions.ts";
import type { Plugin } from "../plugins/catalogue.ts";
import type { ResourceConfiguration } from "./details.ts";

export interface Setting {
  readonly name: string;
  /** `hidden`: set to a secret. `unset`: the default applies, if there is one. */
  readonly state: "set" | "hidden" | "unset";
  readonly value?: string;
  readonly default?: string;
  readonly description?: string;
  /** The id of the set whose rule decides where and when it applies. */
  readonly condition?: string;
}

export interface Settings {
  readonly resource: string;
  readonly parameters: readonly Setting[];
  readonly meta: readonly Setting[];
  readonly utilization: readonly Setting[];
}

type Described = { readonly default?: string | undefined; readonly description?: string | undefined };

const META: ReadonlyMap<string, Described> = new Map(
  Object.entries(RESOURCE_META_DESCRIPTIONS).map(([name, { text, without }]) => [
    name,
    { description: text, default: without },
  ]),
);

/** `declared`: the parameters of its agent, if they are known. */
export function settingsOf(resource: ResourceConfiguration, declared: Plugin["parameters"] = []): Settings {
  const { id, parameters, conditionalParameters, meta, utilization } = resource;
  const known = new Map<string, Described>(declared.map((parameter) => [parameter.name, parameter]));
  const rows = (values: Readonly<Record<string, string>>, about?: ReadonlyMap<string, Described>): Setting[] =>
    Object.entries(values).map(([name, value]) => setting(name, value, about?.get(name)));
  return {
    resource: id,
    parameters: [
      ...rows(parameters, known),
      ...Object.entries(conditionalParameters).flatMap(([condition, values]) =>
        rows(values, known).map((row) => ({ ...row, condition })),
      ),
      ...declared.flatMap((parameter) =>
        Object.hasOwn(parameters, parameter.name) ? [] : setting(parameter.name, undefined, parameter),
      ),
    ],
    meta: rows(meta, META),
    utilization: rows(utilization),
  };
}

function setting(name: string, value: string | undefined, about: Described = {}): Setting {
  return {
    name: plainText(name),
    state: value === undefined ? "unset" : value === BLOT ? "hidden" : "set",
    ...given({
      value: value === undefined || value === BLOT ? undefined : plainText(value),
      default: about.default && plainText(about.default),
      description: about.description && oneLine(about.description),
    }),
  };
}
