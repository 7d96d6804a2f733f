// Builds the module that a test imports for a plugin file: the bundle of `systole plugin add`, after the same checks.

import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { unknownTimeoutProblem } from "../catalogue/manifest.ts";
import { bundlePackage } from "../package/bundler.ts";
import { openPackage, type PackageSource } from "../package/source.ts";
import { withWorkspace } from "../package/workspace.ts";
import { PluginError } from "../plugin-error.ts";
import { describeInSandbox } from "../sandbox/describe.ts";
import { projectOf } from "./project.ts";
import { withSandboxGlobals } from "./sandbox-scope.ts";

/** An export besides the default one, which a test may import. */
const NAMED_EXPORT = /\bexport\s*(?!\s|default\b|type\b|interface\b)[{*a-z]/;

/** The package whose entry the file is; otherwise the file alone. */
async function packageOf(file: string): Promise<PackageSource> {
  const shown = relative(process.cwd(), file).startsWith("..") ? file : relative(process.cwd(), file);
  const whole = await openPackage(projectOf(file), "/", shown).catch(() => undefined);
  return whole !== undefined && join(whole.directory, whole.entry) === file
    ? whole
    : await openPackage(file, "/", shown);
}

/**
 * Builds the test module for a plugin file. Undefined for a plugin with full trust, which a node does not bundle
 * either. If a node would refuse the plugin, this throws the same PluginError.
 */
export async function testModuleOf(file: string): Promise<string | undefined> {
  const source = withWorkspace(await packageOf(file));
  if (source.asksFullTrust === true) return undefined;
  const textOf = ({ bytes }: { readonly bytes: Uint8Array }): string => Buffer.from(bytes).toString("utf8");
  const text = textOf(await bundlePackage(source));
  const { manifest } = await describeInSandbox({ shown: `Plugin ${source.shown}`, module: file, text });
  const timeoutProblem = unknownTimeoutProblem(manifest);
  if (timeoutProblem !== undefined) throw new PluginError("plugin-manifest", timeoutProblem);
  const hasNamedExports = NAMED_EXPORT.test(readFileSync(file, "utf8"));
  // A node's bundle has only the default export, so a file with others is bundled again (`false`: not for a debugger).
  return await withSandboxGlobals(
    hasNamedExports ? textOf(await bundlePackage(source, false, { allExports: true })) : text,
    source.directory,
  );
}
