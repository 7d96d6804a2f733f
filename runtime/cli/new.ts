// `systole new KIND NAME`: a project of one's own, copied from a template that works, with its test.

import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { errorText, SystoleError } from "../host/errors.ts";
import { isRecord } from "../kernel/members.ts";
import { SYSTOLE_VERSION } from "../kernel/release.ts";
import { PLUGIN_KINDS } from "../model/plugin-kinds.ts";

/** What there is a template for: plugins, and the configuration of a cluster. */
export const PROJECT_KINDS = [...PLUGIN_KINDS, "cluster"] as const;
type ProjectKind = (typeof PROJECT_KINDS)[number];

const NAME = /^[a-z][a-z0-9]*(-[a-z0-9]+)*$/;
const LONGEST_NAME = 40;
const TEST = ".test.ts";
/** What a project is tested with, besides Systole itself. */
const TOOLS = ["@types/node", "tsx", "typescript"];

/** As strict as Systole itself. */
const COMPILER_OPTIONS = {
  ...{ target: "es2023", module: "nodenext", moduleResolution: "nodenext", types: ["node"] },
  ...{
    strict: true,
    noUncheckedIndexedAccess: true,
    exactOptionalPropertyTypes: true,
    noFallthroughCasesInSwitch: true,
  },
  ...{
    allowImportingTsExtensions: true,
    verbatimModuleSyntax: true,
    erasableSyntaxOnly: true,
    skipLibCheck: true,
    noEmit: true,
  },
};

/** The folder of the Systole that runs: from runtime/cli/new.ts, or from dist/systole.mjs. */
function packageRoot(): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, "templates")) && dirname(folder) !== folder) folder = dirname(folder);
  return folder;
}

/** Refuses what cannot be made, before anything is written. */
function checkedKind(kind: string, name: string, target: string): ProjectKind {
  const known = PROJECT_KINDS.find((one) => one === kind);
  if (known === undefined) {
    throw new SystoleError(
      "request-invalid",
      `There is no template ${kind}; choose one of ${PROJECT_KINDS.join(", ")}.`,
    );
  }
  if (!NAME.test(name) || name.length > LONGEST_NAME) {
    throw new SystoleError(
      "request-invalid",
      `${JSON.stringify(name)} cannot be a plugin's name: take lower-case letters, digits and single hyphens, at most ${LONGEST_NAME}, such as my-service.`,
    );
  }
  if (existsSync(target) && readdirSync(target).length > 0) {
    throw new SystoleError(
      "directory-unwritable",
      `${target} exists already and is not empty, so nothing was written: choose another name, or remove it.`,
    );
  }
  return known;
}

/** What the template's plugin is called; its project bears another name in the same places. */
function templateName(folder: string): string {
  const test = readdirSync(folder).find((file) => file.endsWith(TEST));
  if (test === undefined) throw new Error(`${folder} has no test`);
  return test.slice(0, -TEST.length);
}

/** A member of a JSON file of this package; an empty object if it has none. */
function settingsOf(file: string, member: string): Readonly<Record<string, unknown>> {
  const parsed: unknown = JSON.parse(readFileSync(file, "utf8"));
  const found = isRecord(parsed) ? parsed[member] : undefined;
  return isRecord(found) ? found : {};
}

/** Where `npm install` in the project gets this Systole from: as the one that runs came, or the checkout that it runs from. */
function sourceOf(root: string, target: string): string {
  const modules = dirname(root);
  if (basename(modules) !== "node_modules") return `file:${relative(target, root)}`;
  const settings = join(dirname(modules), "package.json");
  const members = ["dependencies", "devDependencies", "optionalDependencies"];
  const found = existsSync(settings) ? members.map((member) => settingsOf(settings, member)["systole"]) : [];
  const spec = found.find((one) => typeof one === "string");
  if (typeof spec !== "string") return SYSTOLE_VERSION;
  return spec.startsWith("file:") ? `file:${relative(target, resolve(dirname(settings), spec.slice(5)))}` : spec;
}

/** The project's own settings: what it needs, and how it is tested. */
function writeSettings(target: string, name: string, root: string): void {
  const write = (file: string, content: unknown): void =>
    writeFileSync(join(target, file), `${JSON.stringify(content, null, 2)}\n`);
  const ours = (member: string) => settingsOf(join(root, "package.json"), member);
  const versions = { ...ours("devDependencies"), ...ours("dependencies") };
  const tools = Object.fromEntries(TOOLS.map((tool) => [tool, versions[tool] ?? "*"]));
  write("package.json", {
    name,
    version: "0.1.0",
    private: true,
    type: "module",
    scripts: { test: `node --import tsx --test ${name}.test.ts`, types: "tsc --noEmit -p ." },
    devDependencies: { ...tools, systole: sourceOf(root, target) },
  });
  write("tsconfig.json", { compilerOptions: COMPILER_OPTIONS, include: ["*.ts"] });
  writeFileSync(join(target, ".gitignore"), "node_modules/\n");
}

/** Links this Systole and the tools of its tests into the project, so that it works before (and without) `npm install`. */
function linkPackages(target: string, root: string): void {
  const modules = join(target, "node_modules");
  mkdirSync(join(modules, "@types"), { recursive: true });
  symlinkSync(root, join(modules, "systole"), "dir");
  const require = createRequire(join(root, "package.json"));
  for (const tool of TOOLS) {
    try {
      symlinkSync(dirname(require.resolve(`${tool}/package.json`)), join(modules, tool), "dir");
    } catch {
      // Not part of this installation: `npm install` in the project brings it.
    }
  }
}

/**
 * Makes a project of a kind in `directory`/`name` and returns its path.
 * Throws SystoleError: `request-invalid` (kind, name), `directory-unwritable` (exists, or cannot be written).
 */
export function createProject(kind: string, name: string, directory: string): string {
  const target = resolve(directory, name);
  const root = packageRoot();
  const source = join(root, "templates", checkedKind(kind, name, target));
  try {
    const template = templateName(source);
    cpSync(source, target, { recursive: true });
    for (const file of readdirSync(target)) {
      const path = join(target, file);
      writeFileSync(path, readFileSync(path, "utf8").replaceAll(template, name));
      renameSync(path, join(target, file.replace(template, name)));
    }
    writeSettings(target, name, root);
    linkPackages(target, root);
  } catch (error) {
    rmSync(target, { recursive: true, force: true });
    throw new SystoleError(
      "directory-unwritable",
      `The project ${target} could not be written: ${errorText(error)}. Choose a folder that you may write to.`,
    );
  }
  return target;
}
