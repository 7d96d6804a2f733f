// Describes a plugin for `systole plugin list` and `describe`.

import { given } from "../../kernel/objects.ts";
import { KINDS, referenceOf } from "../../model/plugin-kinds.ts";
import type { PluginDescription } from "../../model/plugins/schema.ts";
import { describePermissions } from "../capabilities/grants.ts";
import type { FoundPlugin } from "./loader.ts";
import type { Manifest } from "./manifest.ts";
import { describeParameters } from "./parameters.ts";

/** Lists a group of functions by its name, except promotion, which is two verbs. */
function verbsOf({ kind, functions }: Manifest): string[] {
  const { required, optional, groups } = KINDS[kind];
  const grouped = Object.entries(groups).filter(([group]) => functions.some((name) => name.startsWith(`${group}.`)));
  return [
    ...required,
    ...optional.filter((name) => functions.includes(name)),
    ...grouped.flatMap(([group, names]) => (group === "promotion" ? names : [group])),
    ...["veto", "vetoStop"].filter((name) => functions.includes(`promotion.${name}`)),
  ];
}

export function describePlugin(found: FoundPlugin): PluginDescription {
  const { manifest, problem } = found;
  const common = {
    name: found.name,
    file: found.file,
    origin: found.origin,
    trust: found.trust,
    kind: found.kind ?? "unknown",
    reference: found.kind === undefined ? "" : referenceOf(found.kind, found.name),
    ...(problem === undefined ? {} : { problem: { code: problem.code, text: problem.message } }),
  } as const;

  if (manifest === undefined)
    return { ...common, summary: "", verbs: [], parameters: [], permissions: {}, timeouts: {} };
  return {
    ...common,
    summary: manifest.summary,
    api: manifest.api,
    verbs: verbsOf(manifest),
    parameters: describeParameters(manifest.parameters),
    permissions: describePermissions(manifest.permissions),
    timeouts: manifest.timeouts,
    ...given({
      cloneMeta: manifest.cloneMeta,
      exclusive: manifest.exclusive,
      reloadable: manifest.reloadable,
      actions: manifest.actions,
      traits: manifest.traits,
      warnings: manifest.warnings,
    }),
  };
}
