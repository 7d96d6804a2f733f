// The directory tree from which a Debian package is built, and the files that every package has.

import { createHash } from "node:crypto";
import {
  chmodSync,
  copyFileSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";

/** The builder, by Debian's convention. The project has no mail address. */
const MAINTAINER = `${process.env["DEBFULLNAME"] ?? "The Systole authors"} <${process.env["DEBEMAIL"] ?? "nobody@systole.invalid"}>`;

export interface DebianPackage {
  readonly name: string;
  readonly version: string;
  readonly architecture: string;
  /** By field, such as Depends. */
  readonly relations: Readonly<Record<string, readonly string[]>>;
  /** The summary, then the lines of the long description. */
  readonly description: readonly string[];
  /** An upgrade keeps local changes of these files. */
  readonly conffiles: readonly string[];
  /** Only root may enter them. */
  readonly privateDirectories: readonly string[];
  /** Writes all files but those of `putControl`. */
  fill(tree: string): void | Promise<void>;
}

/** Writes a file of the package, creating its parent directories. */
export function put(
  tree: string,
  path: string,
  from: string | { readonly text: string | Uint8Array },
  mode = 0o644,
): void {
  const file = join(tree, path);
  mkdirSync(dirname(file), { recursive: true });
  if (typeof from === "string") copyFileSync(from, file);
  else writeFileSync(file, from.text);
  chmodSync(file, mode);
}

export function filesBelow(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => statSync(join(directory, path)).isFile())
    .sort();
}

/** Debian's format, with one entry. The changes themselves are in CHANGELOG.md. */
function changelog({ name, version }: DebianPackage): string {
  const date = new Date().toUTCString().replace("GMT", "+0000");
  return `${name} (${version}) unstable; urgency=medium

  * See /usr/lib/systole/release/CHANGELOG.md.

 -- ${MAINTAINER}  ${date}
`;
}

function control({ name, version, architecture, relations, description }: DebianPackage, kibibytes: number): string {
  return `Package: ${name}
Version: ${version}
Architecture: ${architecture}
Maintainer: ${MAINTAINER}
Installed-Size: ${kibibytes}
${Object.entries(relations)
  .map(([field, names]) => `${field}: ${names.join(", ")}\n`)
  .join("")}Section: admin
Priority: optional
Description: ${description.join("\n ")}
`;
}

/** Writes the changelog, and the control files that describe the tree. */
export function putControl(tree: string, debian: DebianPackage): void {
  const { name, conffiles } = debian;
  put(tree, `usr/share/doc/${name}/changelog.gz`, { text: gzipSync(changelog(debian), { level: 9 }) });
  const files = filesBelow(tree).filter((path) => !path.startsWith("DEBIAN/") && lstatSync(join(tree, path)).isFile());
  const kibibytes = files.reduce((sum, path) => sum + Math.ceil(statSync(join(tree, path)).size / 1024), 0);
  const md5 = (path: string) =>
    createHash("md5")
      .update(readFileSync(join(tree, path)))
      .digest("hex");
  const sums = files.filter((path) => !conffiles.includes(path)).map((path) => `${md5(path)}  ${path}\n`);
  put(tree, "DEBIAN/control", { text: control(debian, kibibytes) });
  put(tree, "DEBIAN/md5sums", { text: sums.join("") });
  put(tree, "DEBIAN/conffiles", { text: conffiles.map((path) => `/${path}\n`).join("") });
}
