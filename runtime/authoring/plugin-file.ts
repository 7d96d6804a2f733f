// Loads a plugin from a local path or from the built-in ones, without a node, for the authoring tools.

import { spawn } from "node:child_process";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import type { PluginKind } from "../../sdk/mod.ts";
import { bundlePlugin, orPluginFailure } from "../client/plugins/bundle.ts";
import { given } from "../kernel/objects.ts";
import { didYouMean } from "../model/nearest.ts";
import { KINDS } from "../model/plugin-kinds.ts";
import { SystoleError } from "../os/errors.ts";
import { openPackage, trustedSource } from "../plugin-host/bundling.ts";
import type { PluginDescription } from "../plugin-host/contracts.ts";
import { bundledFiles, describePlugin, type PluginSource, trustOf } from "../plugin-host/describing.ts";
import { describeInSandbox } from "../plugin-host/sandboxing.ts";

/**
 * A plugin that is ready to be loaded. `name` is derived from the file name, because the manifest has not been read
 * yet.
 */
export interface PluginModule {
  readonly name: string;
  readonly source: PluginSource;
}

export interface TrustFlags {
  /** Runs a plugin that requests full trust, with the user's privileges. */
  readonly fullTrust?: true;
}

/** Loads a plugin from a file or directory. Never downloads anything. */
async function sourceOfFile(file: string, flags: TrustFlags): Promise<PluginModule> {
  return (await trustedModule(file, flags)) ?? moduleOf(file, (await bundlePlugin(resolve(file))).bytes);
}

/** Loads a plugin that requests full trust. Undefined if it does not. */
async function trustedModule(file: string, { fullTrust }: TrustFlags): Promise<PluginModule | undefined> {
  const opened = await orPluginFailure(openPackage(resolve(file), process.cwd()));
  try {
    if (opened.asksFullTrust !== true) return undefined;
    if (!fullTrust) {
      const text = `Plugin ${file} asks for full trust: it runs outside the sandbox, so it was not loaded. With --full-trust it runs here with your rights.`;
      throw new SystoleError("plugin-trust", text);
    }
    const directory = await processDirectory("systole-trusted-");
    const source = await orPluginFailure(trustedSource({ ...opened, shown: file }, directory, { checksOwners: false }));
    return { name: nameOf(file), source };
  } finally {
    opened.dispose();
  }
}

/** Adds a source map, so that a debugger shows the author's files. */
export async function sourceForDebugger(file: string, flags: TrustFlags = {}): Promise<PluginModule> {
  if (!existsSync(file))
    throw new SystoleError(
      "not-found",
      `There is no file or directory ${file}. A debugger needs the source of the agent.`,
    );
  const trusted = await trustedModule(file, flags);
  // The module of a plugin with full trust has a source map already.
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

/** `spec` is a path, or the name of a built-in plugin. */
export async function sourceOfPlugin(kind: PluginKind, spec: string, flags: TrustFlags = {}): Promise<PluginModule> {
  if (existsSync(spec)) return await sourceOfFile(spec, flags);
  const all = bundledFiles(kind);
  const name = KINDS[kind].prefixes.reduce((bare, prefix) => bare.replace(prefix, ""), spec);
  const builtIn = all.get(name);
  if (builtIn === undefined) {
    const text = `There is no file or directory ${spec}, and no bundled ${kind} with this name.`;
    throw new SystoleError("plugin-not-found", text + didYouMean(name, [...all.keys()]));
  }
  // Built-in plugins are bundled already, unless Systole runs from its source.
  return builtIn.endsWith(".mjs") ? moduleOf(builtIn, readFileSync(builtIn)) : await sourceOfFile(builtIn, {});
}

/** Distinguishes a local path from a plugin name. */
export function isPluginPath(spec: string): boolean {
  return (spec.includes("/") || /\.[cm]?[jt]s$/.test(spec)) && existsSync(spec);
}

/** Describes a local plugin in the format that a node uses. */
export async function describeFile(spec: string, flags: TrustFlags = {}): Promise<PluginDescription> {
  const { source } = await sourceOfFile(spec, flags);
  const { manifest, trust } = await orPluginFailure(describeInSandbox(source));
  const { kind, name } = manifest;
  return describePlugin({ origin: "configured", file: spec, kind, name, trust: trustOf(kind, trust), manifest });
}

/** A shell script that waits for the end of its input, which comes when this process ends, and removes a directory. */
const REMOVER = 'read -r _; exec rm -rf -- "$0"';

/** A temporary directory that lasts as long as this process, however that ends. */
async function processDirectory(prefix: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), prefix));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }));

  // A signal runs no exit listener, so a helper also removes the directory. In its own session, it does not get Ctrl-C.
  const remover = spawn("sh", ["-c", REMOVER, directory], { stdio: ["pipe", "ignore", "ignore"], detached: true });
  remover.on("error", () => undefined).unref();
  if (remover.stdin instanceof Socket) remover.stdin.unref();
  return directory;
}
