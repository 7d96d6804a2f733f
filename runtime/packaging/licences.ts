// Collects the licences of third-party software: of the libraries in the bundles, and of all that the Debian package
// and the RPM contain.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The file in dist/ with the licences of the bundled libraries. */
export const BUNDLED_LICENCES = "third-party-licences.txt";

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
}

/** Platform packages have no licence file; their parent package has it. */
const BELONGS_TO: Readonly<Record<string, string>> = { "@deno": "deno", "@esbuild": "esbuild", "@koromix": "koffi" };

/** Matches licence files. A package may contain the code of others, so subdirectories and zx's list count too. */
const LEGAL_FILE = /(^|\/)(licen[cs]e|copying|notice|3rd-party-licenses)(-\w+)?(\.md|\.txt)?$/i;

const PACKAGE_DIRECTORY = /^.*\/node_modules\/(@[^/]+\/)?[^/]+/;

export function licenceSection(title: string, text: string): string {
  const rule = "=".repeat(78);
  return `${rule}\n${title}\n${rule}\n\n${text}\n`;
}

function legalTexts(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((file) => LEGAL_FILE.test(file) && !file.startsWith("node_modules/"))
    .sort()
    .map((file) => readFileSync(join(directory, file), "utf8").trim());
}

/**
 * The licence text for a package that is published without it. For Apache-2.0, which names no author, that is our
 * LICENSE.
 */
function suppliedText(root: string, name: string, license: string): string {
  const path = license === "Apache-2.0" ? "LICENSE" : `runtime/packaging/licences/${name}.txt`;
  if (!existsSync(join(root, path)))
    throw new Error(`${name} has no licence text. Copy it from its project to ${path}.`);
  return readFileSync(join(root, path), "utf8").trim();
}

function packageSection(root: string, directory: string): string {
  const { name, version, license }: Manifest = JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
  if (license === undefined) throw new Error(`${name} ${version} declares no licence, so it cannot be distributed.`);

  const owner = BELONGS_TO[name.split("/")[0] ?? ""];
  const texts = legalTexts(owner === undefined ? directory : join(root, "node_modules", owner));
  return licenceSection(`${name} ${version}: ${license}`, texts.join("\n\n") || suppliedText(root, name, license));
}

/** `files`: the absolute paths of the bundler's inputs. */
export function bundledLicences(root: string, files: readonly string[]): string {
  const directories = new Set(files.flatMap((file) => PACKAGE_DIRECTORY.exec(file)?.[0] ?? []));
  // The project itself may lie in the node_modules of another.
  directories.delete(root);

  const sections = [...directories].sort().map((directory) => packageSection(root, directory));
  return ["Libraries that are bundled into Systole, with their licences.\n", ...sections].join("\n");
}

/** `directories`: those of the npm packages that are installed beside the program. */
export function packageLicences(
  root: string,
  directories: readonly string[],
  node: { readonly version: string; readonly licence: string },
): string {
  return [
    "Third-party software in this package, with its licences.\n",
    licenceSection(`Node.js ${node.version}`, node.licence.trim()),
    ...directories.map((directory) => packageSection(root, directory)),
    readFileSync(join(root, "dist", BUNDLED_LICENCES), "utf8"),
  ].join("\n");
}
