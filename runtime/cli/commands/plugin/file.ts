// A plugin that is no plugin of a node yet: what lies in a file or folder, or one of the release, as the module that would run.

import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import type { PluginKind } from "../../../../sdk/mod.ts";
import { bundlePlugin, orPluginFailure } from "../../../client/plugins/bundle.ts";
import { given } from "../../../kernel/objects.ts";
import { didYouMean } from "../../../model/nearest.ts";
import { KINDS } from "../../../model/plugin-kinds.ts";
import { SystoleError } from "../../../os/errors.ts";
import { bundledFiles } from "../../../plugin-host/catalogue/bundled.ts";
import { describePlugin } from "../../../plugin-host/catalogue/describe.ts";
import type { PluginDescription } from "../../../plugin-host/catalogue/description.ts";
import { type PluginSource, trustOf } from "../../../plugin-host/catalogue/loader.ts";
import { openPackage } from "../../../plugin-host/package/source.ts";
import { trustedSource } from "../../../plugin-host/package/trusted.ts";
import { describeInSandbox } from "../../../plugin-host/sandbox/describe.ts";

export { orPluginFailure };

/** The module of a plugin, and a name for it before it was looked at. */
export interface PluginModule {
  readonly name: string;
  readonly source: PluginSource;
}

/** What the person at the command line has allowed. */
export interface TrustFlags {
  /** A plugin that asks for full trust gets it, with the rights of that person. */
  readonly fullTrust?: true;
}

/** The module of a file or folder. Nothing is fetched from anywhere. */
async function sourceOfFile(file: string, flags: TrustFlags): Promise<PluginModule> {
  return (await trustedModule(file, flags)) ?? moduleOf(file, (await bundlePlugin(resolve(file))).bytes);
}

/** Undefined for a plugin that does not ask for full trust. */
async function trustedModule(file: string, { fullTrust }: TrustFlags): Promise<PluginModule | undefined> {
  const opened = await orPluginFailure(openPackage(resolve(file), process.cwd()));
  try {
    if (opened.asksFullTrust !== true) return undefined;
    if (!fullTrust) {
      const text = `Plugin ${file} asks for full trust: it runs outside the sandbox, so it was not loaded. With --full-trust it runs here with your rights.`;
      throw new SystoleError("plugin-trust", text);
    }
    const folder = mkdtempSync(join(tmpdir(), "systole-trusted-"));
    process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
    const source = await orPluginFailure(trustedSource({ ...opened, shown: file }, folder, { checksOwners: false }));
    return { name: nameOf(file), source };
  } finally {
    opened.dispose();
  }
}

/** The same for a debugger, which shows the author's files. */
export async function sourceForDebugger(file: string, flags: TrustFlags = {}): Promise<PluginModule> {
  if (!existsSync(file))
    throw new SystoleError(
      "not-found",
      `There is no file or folder ${file}. A debugger needs the source of the agent.`,
    );
  const trusted = await trustedModule(file, flags);
  // Its module has a source map already.
  if (trusted !== undefined) return { ...trusted, source: { ...trusted.source, debugComments: "\ndebugger;" } };
  const { bytes, debugComments } = await bundlePlugin(resolve(file), { forDebugger: true });
  const { name, source } = moduleOf(file, bytes);
  return { name, source: { ...source, ...given({ debugComments }) } };
}

function nameOf(file: string): string {
  return basename(resolve(file)).replace(/\.[cm]?[jt]s$/, "");
}

function moduleOf(file: string, bytes: Uint8Array): PluginModule {
  return {
    name: nameOf(file),
    source: { shown: `Plugin ${file}`, module: resolve(file), text: Buffer.from(bytes).toString("utf8") },
  };
}

/** The same, or that of a plugin of the release. */
export async function sourceOfPlugin(kind: PluginKind, spec: string, flags: TrustFlags = {}): Promise<PluginModule> {
  if (existsSync(spec)) return await sourceOfFile(spec, flags);
  const own = bundledFiles(kind);
  const name = KINDS[kind].prefixes.reduce((bare, prefix) => bare.replace(prefix, ""), spec);
  const released = own.get(name);
  if (released === undefined) {
    const text = `There is no file or folder ${spec}, and no ${kind} of the release with this name.`;
    throw new SystoleError("plugin-not-found", text + didYouMean(name, [...own.keys()]));
  }
  // They are bundles already, unless Systole runs from its source.
  return released.endsWith(".mjs") ? moduleOf(released, readFileSync(released)) : await sourceOfFile(released, {});
}

/** Whether somebody means a file or folder of this machine rather than the name of a plugin. */
export function isPluginPath(spec: string): boolean {
  return (spec.includes("/") || /\.[cm]?[jt]s$/.test(spec)) && existsSync(spec);
}

/** What lies in a file or folder, in the form in which a node describes its plugins. */
export async function describeFile(spec: string, flags: TrustFlags = {}): Promise<PluginDescription> {
  const { source } = await sourceOfFile(spec, flags);
  const { manifest, trust } = await orPluginFailure(describeInSandbox(source));
  const { kind, name } = manifest;
  return describePlugin({ origin: "configured", file: spec, kind, name, trust: trustOf(kind, trust), manifest });
}
