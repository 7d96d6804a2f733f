// Implements `systole new KIND NAME`: creates a project, with its test, from a template.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { errorText, SystoleError } from "../os/errors.ts";
import { linkPackages, writeSettings } from "./project/settings.ts";
import { MINIMAL_TEMPLATE, PROJECT_KINDS, TEMPLATES, templatesOf } from "./project/templates.ts";
import { vendorRelease } from "./project/vendor.ts";

const NAME = /^[a-z][a-z0-9]*(-[a-z0-9]+)*$/;
const LONGEST_NAME = 40;
const TEST = ".test.ts";

function templateDirectory(kind: string, template: string): string {
  if (!PROJECT_KINDS.some((known) => known === kind))
    throw new SystoleError(
      "request-invalid",
      `There is no template ${kind}; choose one of ${PROJECT_KINDS.join(", ")}.`,
    );
  const known = templatesOf(kind);
  if (!known.includes(template))
    throw new SystoleError(
      "request-invalid",
      `There is no template ${JSON.stringify(template)} for the kind ${kind}; choose one of ${known.join(", ")}.`,
    );
  return join(TEMPLATES, template === MINIMAL_TEMPLATE ? kind : `${kind}-${template}`);
}

function checkTarget(name: string, target: string): void {
  if (!NAME.test(name) || name.length > LONGEST_NAME) {
    throw new SystoleError(
      "request-invalid",
      `${JSON.stringify(name)} cannot be a plugin's name: use lower-case letters, digits and single hyphens, at most ${LONGEST_NAME}, such as my-service.`,
    );
  }
  if (existsSync(target) && !(statSync(target).isDirectory() && readdirSync(target).length === 0)) {
    throw new SystoleError(
      "directory-unwritable",
      `${target} exists already and is not empty, so nothing was written: choose another name, or remove it.`,
    );
  }
}

/** Substitutes `name` for the name of the template's plugin. */
function templateFiles(source: string, name: string): Map<string, string> {
  const files = readdirSync(source);
  const placeholder = files.find((file) => file.endsWith(TEST))?.slice(0, -TEST.length);
  if (placeholder === undefined) throw new Error(`${source} has no test`);

  const textOf = (file: string): string => readFileSync(join(source, file), "utf8").replaceAll(placeholder, name);
  return new Map(files.map((file) => [file.replace(placeholder, name), textOf(file)]));
}

/**
 * Writes `files`, by their paths, and the settings of a project into `directory`/`name`, and returns that path.
 * @throws SystoleError `request-invalid` (name) or `directory-unwritable`
 */
export async function writeProject(
  kind: string,
  name: string,
  directory: string,
  files: ReadonlyMap<string, string>,
): Promise<string> {
  const target = resolve(directory, name);
  checkTarget(name, target);

  try {
    for (const [path, text] of files) {
      mkdirSync(dirname(join(target, path)), { recursive: true });
      writeFileSync(join(target, path), text);
    }
    writeSettings(target, name, kind !== "cluster");
    await vendorRelease(target);
    linkPackages(target);
  } catch (error) {
    if (existsSync(target)) rmSync(target, { recursive: true, force: true });
    throw new SystoleError(
      "directory-unwritable",
      `The project ${target} could not be written: ${errorText(error)}. Choose a writable directory.`,
    );
  }
  return target;
}

/** Creates a project from a template. Throws like writeProject, and `request-invalid` for the kind or the template. */
export async function createProject(
  kind: string,
  name: string,
  directory: string,
  template = MINIMAL_TEMPLATE,
): Promise<string> {
  return await writeProject(kind, name, directory, templateFiles(templateDirectory(kind, template), name));
}
