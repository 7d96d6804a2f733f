// Locates the installed release, from which plugin projects are created.

import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { Static } from "typebox";
import * as Type from "typebox";
import { Value } from "typebox/value";
import { errorText, SystoleError } from "../../os/errors.ts";
import { releaseFile } from "../../plugin-host/release.ts";

export const RELEASE_ROOT = dirname(releaseFile("package.json", "../package.json"));

const Versions = Type.Optional(Type.Record(Type.String(), Type.String()));
/** The members of a package.json that are read here. Other members are kept as they are. */
const Manifest = Type.Object({ dependencies: Versions, devDependencies: Versions, optionalDependencies: Versions });
export type Manifest = Static<typeof Manifest>;

/** Reads a directory's package.json. Throws SystoleError `not-found` or `request-invalid`. */
export function readManifest(directory: string): Manifest {
  const file = join(directory, "package.json");
  if (!existsSync(file))
    throw new SystoleError("not-found", `${directory} has no package.json. Name the directory of a project.`);
  let parsed: unknown;
  try {
    parsed = JSON.parse(readFileSync(file, "utf8"));
  } catch (error) {
    throw new SystoleError("request-invalid", `Cannot read ${file}: ${errorText(error)}. Nothing was changed.`);
  }
  if (Value.Check(Manifest, parsed)) return parsed;
  throw new SystoleError("request-invalid", `${file} is not a valid package.json. Nothing was changed.`);
}

/** The directory of a package that is installed with this release. */
export function releasePackage(name: string): string | undefined {
  const { resolve } = createRequire(join(RELEASE_ROOT, "package.json"));
  return resolve
    .paths(name)
    ?.map((directory) => join(directory, name))
    .find((directory) => existsSync(directory));
}

export function jsonText(content: unknown): string {
  return `${JSON.stringify(content, null, 2)}\n`;
}

/** A warning if this release has no type declarations, as in a checkout that has not been built. */
export function typesWarning(): string | undefined {
  if (existsSync(join(RELEASE_ROOT, "dist/types"))) return undefined;
  return `This build of Systole has no types, so "npm run types" will fail. Run "npm ci && rm -r dist && npm run build" in ${RELEASE_ROOT}, then "systole vendor" in the project.`;
}
