// The script `prepare`: builds the program, also during `npm install --global GIT-URL`.
//
// To prepare a clone, npm runs `npm install` in it, and that process inherits --global. So it installs none of the
// build's tools, and it replaces the destination by a link to the temporary clone. This script repairs both.
// The repair needs `bundleDependencies` in package.json: npm unpacks such a package before its dependencies, so
// nothing is being written to the destination meanwhile.
// That is the only reason why acorn, which the build bundles, is not a development dependency.

import { execFileSync } from "node:child_process";
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = realpathSync(join(dirname(fileURLToPath(import.meta.url)), "../../.."));
const { env } = process;
const isGlobal = env.npm_config_global === "true" || env.npm_config_location === "global";

function installTools() {
  const local = ["--global=false", "--location=project", "--prefix", ROOT];
  const words = ["ci", ...local, "--include=dev", "--include=optional", "--ignore-scripts", "--no-audit", "--no-fund"];
  execFileSync("npm", words, { cwd: ROOT, stdio: "inherit" });
}

/** Only a link to this very clone is removed. */
function restoreDestination() {
  const destination = join(env.npm_config_global_prefix ?? "", "lib/node_modules/systole");
  const isLink = lstatSync(destination, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  if (!isLink || !existsSync(destination) || realpathSync(destination) !== ROOT) return;
  unlinkSync(destination);
  mkdirSync(destination);
}

const isTemporaryClone = isGlobal && basename(ROOT).startsWith("git-clone");
if (isTemporaryClone && !existsSync(join(ROOT, "node_modules/esbuild"))) installTools();
if (isTemporaryClone) restoreDestination();
if (!existsSync(join(ROOT, "node_modules/esbuild")) && isGlobal) {
  process.stderr.write(
    "Systole cannot be built: its dependencies are not installed. Run `npm ci` in this directory first. " +
      "From a git URL, run `npm pack --allow-git=root URL`, then `npm install --global ./systole-VERSION.tgz`.\n",
  );
  process.exit(1);
}
await import("./main.mjs");
