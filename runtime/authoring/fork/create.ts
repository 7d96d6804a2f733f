// `systole new KIND NAME --from systole:BUNDLED`: creates a project from the source of a bundled plugin.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { PluginKind } from "../../../sdk/mod.ts";
import { didYouMean } from "../../model/nearest.ts";
import { isPluginKind, PLUGIN_KINDS } from "../../model/plugin-kinds.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { SystoleError } from "../../os/errors.ts";
import { writeProject } from "../new.ts";
import { RELEASE_ROOT } from "../project/release.ts";
import { bundledNames } from "../project/templates.ts";
import { forkedSources } from "./sources.ts";
import { type Fork, notesOf, noticeText, readmeText, testText } from "./texts.ts";

/** Also as the configuration spells it: `ocf:systole:nginx`. */
const BUNDLED_PREFIX = /^(ocf:|stonith:)?systole:/;

export function isBundledReference(reference: string): boolean {
  return BUNDLED_PREFIX.test(reference);
}

function checkOriginal(kind: string, name: string, original: string): asserts kind is PluginKind {
  const candidates = bundledNames(kind);
  if (candidates.includes(original)) return;

  const actualKind = PLUGIN_KINDS.find((other) => bundledNames(other).includes(original));
  if (actualKind !== undefined)
    throw new SystoleError(
      "request-invalid",
      `systole:${original} is of the kind ${actualKind}, not ${kind}. Run: systole new ${actualKind} ${name} --from systole:${original}`,
    );

  if (!isPluginKind(kind)) throw new SystoleError("request-invalid", `A ${kind} is no plugin. Leave out --from.`);
  const hint = didYouMean(original, candidates) || ` Choose one of ${candidates.join(", ")}.`;
  throw new SystoleError("not-found", `No bundled ${kind} is named "${original}".${hint}`);
}

/** Refuses the name of a bundled plugin. A node would refuse such a fork, or never call it. */
function checkNameIsFree({ kind, name }: Fork): void {
  const isWatchdog = kind === "fence-device" && `systole:${name}` === WATCHDOG;
  if (!isWatchdog && !bundledNames(kind).includes(name)) return;

  throw new SystoleError(
    "request-invalid",
    `Systole already includes the ${kind} ${name}, and no plugin can replace it. Choose another name, such as my-${name}.`,
  );
}

/**
 * Creates the project in `directory`/`name`. Returns its path, and what its author must know. Throws like writeProject,
 * and `not-found` if no bundled plugin has that name.
 */
export async function createFork(
  kind: string,
  name: string,
  directory: string,
  reference: string,
): Promise<{ readonly path: string; readonly notes: readonly string[] }> {
  const original = reference.replace(BUNDLED_PREFIX, "");
  checkOriginal(kind, name, original);
  const fork = { kind, name, original };
  checkNameIsFree(fork);

  const releaseText = (file: string): string => readFileSync(join(RELEASE_ROOT, file), "utf8");
  const files = new Map([
    ...forkedSources(kind, original, name),
    [`${name}.test.ts`, testText(fork)],
    ["README.md", readmeText(fork)],
    ["LICENSE", releaseText("LICENSE")],
    ["NOTICE", noticeText(fork, releaseText("NOTICE"))],
  ]);
  return { path: await writeProject(kind, name, directory, files), notes: notesOf(fork) };
}
