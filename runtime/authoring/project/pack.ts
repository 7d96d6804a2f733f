// Packs a plugin project for distribution: its bundle, the types of its parameters and the licences of its libraries,
// without sources or dependencies.

import type { KeyObject } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pluginText } from "../../client/config/declarations.ts";
import { writing } from "../../client/errors.ts";
import { orPluginFailure } from "../../client/plugins/bundle.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { invalidData } from "../../os/errors.ts";
import {
  bundlePackage,
  openPackage,
  PACKED_DIRECTORY,
  PACKED_FILES,
  type PackageSource,
  withWorkspace,
} from "../../plugin-host/bundling.ts";
import { describeParameters, type Manifest } from "../../plugin-host/manifests.ts";
import { describeInSandbox } from "../../plugin-host/sandboxing.ts";
import { signDigest } from "../../plugin-host/signatures.ts";
import { archiveOf, type PackageFile } from "./archive.ts";
import { isLegalFile, licencesOf } from "./licences.ts";
import { jsonText, readManifest } from "./release.ts";

/** The members of package.json that describe a package, as opposed to how it is built. */
const DESCRIPTIVE_MEMBERS: ReadonlySet<string> = new Set([
  ...["name", "version", "description", "keywords", "license", "author", "contributors", "funding"],
  ...["homepage", "repository", "bugs", "private", "publishConfig", "systole"],
]);
const DOCUMENT = /^(readme|changelog)(\.(md|txt))?$/i;

export interface PackedPlugin {
  /** The real path of its project. */
  readonly project: string;
  readonly manifest: Manifest;
  readonly packageName: string;
  readonly version: string;
  readonly sha512: string;
  /** The content of PACKED_DIRECTORY. */
  readonly files: readonly PackageFile[];
  readonly libraries: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Builds the files of the package. The plugin runs once in the sandbox, so that nothing is packed that a node would
 * refuse. Throws SystoleError.
 */
export async function packPlugin(directory: string, key?: KeyObject): Promise<PackedPlugin> {
  const { name: packageName }: Record<string, unknown> = readManifest(directory);
  const project = realpathSync(directory);
  const opened = await orPluginFailure(openPackage(project, "/", directory));
  const { version } = opened;
  if (typeof packageName !== "string" || version === undefined)
    throw invalidData("plugin-package", `The package.json of ${directory} needs a name and a version.`);
  refuseUnpackable(opened);

  const source = withWorkspace(opened);
  const sandboxed = await orPluginFailure(build(source, false));
  // A transport runs outside the sandbox, so it is bundled again, with the real globals.
  const isTransport = sandboxed.manifest.kind === "transport";
  const { bytes, sha512, manifest, inputs } = isTransport ? await orPluginFailure(build(source, true)) : sandboxed;

  const { text, libraries, unlicensed } = licencesOf(inputs, source.directory, project);
  const types = pluginText({ ...manifest, parameters: describeParameters(manifest.parameters) });
  const files = [
    { path: PACKED_FILES.bundle, body: bytes },
    textFile(PACKED_FILES.types, types),
    textFile(PACKED_FILES.licences, text),
    ...(key === undefined ? [] : [textFile(PACKED_FILES.signature, `${signDigest(sha512, key)}\n`)]),
  ];
  const warnings = [
    ...(manifest.warnings ?? []),
    ...unlicensed.map((library) => `${library} states no licence. Check that you may distribute it.`),
  ];
  return { project, manifest, packageName, version, sha512, files, libraries, warnings };
}

function refuseUnpackable({ shown, isPacked, asksFullTrust }: PackageSource): void {
  if (isPacked) throw invalidData("plugin-package", `${shown} is packed already. Name the project with its source.`);
  if (!asksFullTrust) return;

  const text = `${shown} asks for full trust, so it runs with its own node_modules and cannot be packed. To publish it as an ordinary package, remove "files" and the script "prepack" from its package.json.`;
  throw invalidData("plugin-trust", text);
}

/** Bundles the plugin, and reads its manifest in the sandbox. `realGlobals`: bundle it to run outside the sandbox. */
async function build(source: PackageSource, realGlobals: boolean) {
  const inputs: string[] = [];
  const bundle = await bundlePackage(source, false, { realGlobals, onInputs: (files) => inputs.push(...files) });
  const text = Buffer.from(bundle.bytes).toString("utf8");
  const { manifest } = await describeInSandbox({ shown: `Plugin ${source.shown}`, module: source.entry, text });
  return { ...bundle, manifest, inputs };
}

function textFile(path: string, text: string): PackageFile {
  return { path, body: Buffer.from(text) };
}

/** The tarball's file name, as npm would choose it. */
export function tarballName({ packageName, version }: PackedPlugin): string {
  return `${packageName.replace(/^@/, "").replace(/[^\w.~-]/g, "-")}-${version}.tgz`;
}

/**
 * Writes the tarball, and returns its size in bytes. The package exports only types, so that importing it never runs
 * the plugin.
 */
export async function writeTarball({ project, manifest, files }: PackedPlugin, file: string): Promise<number> {
  const members = Object.entries(readManifest(project)).filter(([member]) => DESCRIPTIVE_MEMBERS.has(member));
  const own: Record<string, unknown> = Object.fromEntries(members);
  const exports = { types: `./${PACKED_FILES.types}` };
  const settings = { ...own, description: own["description"] ?? manifest.summary, type: "module", exports };

  const documents = readdirSync(project, { withFileTypes: true })
    .filter((entry) => entry.isFile() && (DOCUMENT.test(entry.name) || isLegalFile(entry.name)))
    .map(({ name }) => name)
    .sort()
    .map((path) => ({ path, body: readFileSync(join(project, path)) }));

  const bytes = await archiveOf([textFile("package.json", jsonText(settings)), ...documents, ...files]);
  writing(file, () => writeFileAtomic(file, bytes, { mode: 0o644, concurrent: true }));
  return bytes.length;
}

/** Writes the files into the project, for `npm pack` to archive. Returns their directory. */
export function writePackedDirectory({ project, files }: PackedPlugin): string {
  const directory = join(project, PACKED_DIRECTORY);
  writing(directory, () => {
    mkdirSync(directory, { recursive: true });
    // The signature of an earlier bundle would be invalid.
    rmSync(join(project, PACKED_FILES.signature), { force: true });
    for (const { path, body } of files) writeFileSync(join(project, path), body);
  });
  return directory;
}

/** Warns of `dependencies` in the project's package.json, which npm publishes as it is. */
export function dependencyWarnings({ project }: PackedPlugin): string[] {
  const names = Object.keys(readManifest(project).dependencies ?? {});
  if (names.length === 0) return [];
  return [
    `The bundle contains its libraries, but "npm install" of this package would fetch ${names.join(", ")} again. Move them to devDependencies.`,
  ];
}
