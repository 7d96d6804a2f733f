// The Debian packages that the machines install. They have no network, so .ci/install runs this file to download the
// packages, with the dependencies that this host lacks. Nothing is installed on the host.

import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { runSync } from "../../lab/command.ts";
import { SERVICES } from "./services.ts";
import { STEPS } from "./steps.ts";

export const PACKAGE_DIRECTORY = resolve(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "systole/debs");

const NAMES = [
  ...SERVICES.map(({ debianPackage }) => debianPackage),
  ...STEPS.flatMap(({ packages = [] }) => packages),
];

/** The value for a test's `skip` option. */
export function requiresPackages(): string | false {
  const isComplete = existsSync(PACKAGE_DIRECTORY) && NAMES.every((name) => fileOf(name) !== undefined);
  return !isComplete && "missing: Debian's packages (node --import tsx test/soak/administration/packages.ts)";
}

/** The files of these packages, and of the downloaded ones that they depend on. */
export function filesWithDependencies(names: readonly string[]): string[] {
  const pending = new Set(names);
  const files: string[] = [];
  for (const name of pending) {
    const file = fileOf(name);
    if (file === undefined) continue;

    files.push(file);
    // biome-ignore lint/suspicious/noTemplateCurlyInString: dpkg's format
    const relations = runSync(["dpkg-deb", "--show", "--showformat=${Pre-Depends},${Depends}", file]);
    for (const relation of relations.split(/[,|]/)) pending.add(relation.trim().split(/[ :]/)[0] ?? "");
  }
  return files;
}

function fileOf(name: string): string | undefined {
  const file = readdirSync(PACKAGE_DIRECTORY).find((entry) => entry.startsWith(`${name}_`));
  return file && join(PACKAGE_DIRECTORY, file);
}

/** The directory appears only when it is complete. */
function download(): void {
  const directory = `${PACKAGE_DIRECTORY}.${process.pid}`;
  mkdirSync(join(directory, "partial"), { recursive: true });

  const options = [
    "-o",
    `Dir::Cache::archives=${directory}`,
    "-o",
    "Debug::NoLocking=1",
    "-o",
    "APT::Sandbox::User=root",
  ];
  runSync(["apt-get", "update", "-qq"]);
  runSync([
    "apt-get",
    "install",
    "-qq",
    "--download-only",
    "--reinstall",
    "--no-install-recommends",
    ...options,
    ...NAMES,
  ]);

  rmSync(PACKAGE_DIRECTORY, { recursive: true, force: true });
  renameSync(directory, PACKAGE_DIRECTORY);
}

if (process.argv[1] === import.meta.filename && requiresPackages()) download();
