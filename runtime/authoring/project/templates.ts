// The kinds of project that `systole new` creates, and their templates.

import { readdirSync } from "node:fs";
import { isPluginKind, PLUGIN_KINDS } from "../../model/plugin-kinds.ts";
import { bundledFiles } from "../../plugin-host/describing.ts";
import { releaseFile } from "../../plugin-host/release.ts";

export const PROJECT_KINDS = [...PLUGIN_KINDS, "cluster"] as const;

/** The template in templates/KIND. Each other one is in templates/KIND-TEMPLATE. */
export const MINIMAL_TEMPLATE = "minimal";

export const TEMPLATES = releaseFile("templates", "../templates");

export function templatesOf(kind: string): string[] {
  const others = readdirSync(TEMPLATES).filter((directory) => directory.startsWith(`${kind}-`));
  return [MINIMAL_TEMPLATE, ...others.map((directory) => directory.slice(kind.length + 1)).sort()];
}

/** The bundled plugins of a kind. Each is a template too, for `--from systole:NAME`. */
export function bundledNames(kind: string): string[] {
  return isPluginKind(kind) ? [...bundledFiles(kind).keys()].sort() : [];
}
