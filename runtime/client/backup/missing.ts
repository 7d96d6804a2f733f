// Finds what a restored node still lacks, and the command that supplies each.

import { existsSync } from "node:fs";
import { dirname, isAbsolute, join, resolve } from "node:path";
import type { Element } from "../../kernel/cib/element.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { commandLine, shellWords } from "../../model/command-line.ts";
import { ownedFiles } from "../../model/files/configured.ts";
import { remoteKeyRecords, secretRecords, secretUsers, setCommand } from "../../model/records/cluster-secrets.ts";
import { boundServices } from "../../model/records/data-bindings.ts";
import { readPluginLock } from "../../model/records/plugin-lock.ts";
import { replacementOf, rosterOf } from "../../model/records/roster.ts";
import { PACEMAKER_SECRET } from "../../model/secrets.ts";
import { passedValues } from "../../node/config/credentials.ts";
import { generationFile, readGeneration } from "../../node/config/generation.ts";
import { readKeyFile } from "../../node/config/key.ts";
import { ContentStore } from "../../node/files/store.ts";
import { SecretFiles } from "../../node/secrets/files.ts";
import { momentNow } from "../../os/time-zone.ts";
import { PACEMAKER_SECRETS_DIRECTORY, referencedFile } from "../../plugin-host/manifests.ts";
import type { Backup } from "./file.ts";
import type { Target } from "./target.ts";

const VARIABLE_REFERENCE = "secret:env:";

export interface Missing {
  readonly kind:
    | "key"
    | "generation"
    | "setting"
    | "file"
    | "variable"
    | "secret"
    | "plugin"
    | "content"
    | "remote-key"
    | "data";
  readonly name: string;
  readonly text: string;
  /** Words in capitals are placeholders. */
  readonly command: string;
  /**
   * When to run the command. An `after-start` command is run once for the whole cluster, and only if no other node has
   * the item.
   */
  readonly when: "before-start" | "after-start";
}

type Item = Omit<Missing, "when">;

/** `cib` is that of the restored store. */
export async function findMissing(target: Target, backup: Backup, cib: Element): Promise<Missing[]> {
  const before = [
    ...missingKey(target, backup),
    ...missingGeneration(target, [cib, backup.snapshot.cib]),
    ...missingSettings(target, backup),
    ...missingFiles(target),
    ...missingReferences(target, cib),
    ...boundData(cib),
  ];
  const after = [
    ...(await missingSecrets(target, cib)),
    ...(await missingPlugins(target, cib)),
    ...(await missingContents(target, cib)),
  ];

  return [
    ...before.map((item): Missing => ({ ...item, when: "before-start" })),
    ...after.map((item): Missing => ({ ...item, when: "after-start" })),
  ];
}

/** The local data of services. Its place is named on every node, because the service starts nowhere else. */
function boundData(cib: Element): Item[] {
  return [...boundServices(cib, momentNow()).values()].flatMap(({ id, node, paths }) =>
    paths.map(({ path }): Item => {
      const text = `The data of ${id}, which starts only on ${node}. Unless that machine still has it, run there`;
      return { kind: "data", name: path, text, command: shellWords("cp", "-aT", "SOURCE", path) };
    }),
  );
}

/** What cannot be read counts as missing. */
function ifReadable<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

function missingKey({ config: { keyFile } }: Target, { settings }: Backup): Item[] {
  if (ifReadable(() => readKeyFile(keyFile)) !== undefined) return [];

  const fingerprint = settings === undefined ? "" : ` (fingerprint ${settings.keyFingerprint})`;
  const text = `The cluster key${fingerprint}. If no copy is left, run "${commandLine("key", "new", keyFile)}" on one node. Copy it`;
  return [{ kind: "key", name: keyFile, text, command: shellWords("install", "-D", "-m", "600", "SOURCE", keyFile) }];
}

/**
 * The generation file tells a node's current machine from the machines that it has replaced. The file is reported if
 * its number is lower than the roster requires.
 */
function missingGeneration({ config: { file, self } }: Target, cibs: readonly Element[]): Item[] {
  const rosters = cibs.flatMap((cib) => rosterOf(cib) ?? []);
  const needed = Math.max(0, ...rosters.map((roster) => replacementOf(roster, self.id)?.generation ?? 0));
  if ((ifReadable(() => readGeneration(file)) ?? 0) >= needed) return [];

  const name = generationFile(file);
  const text = `The generation of ${self.name}. Another machine has replaced this one. Only if that one is gone for good`;
  return [{ kind: "generation", name, text, command: `echo ${needed} > ${shellWords(name)}` }];
}

function missingSettings({ content, config, omitted }: Target, { node, settings }: Backup): Item[] {
  const present = passedValues(content);
  const withheld = settings?.withheld.filter((key) => !present.has(key)) ?? [];

  return [...withheld, ...omitted].map((name) => ({
    kind: "setting",
    name,
    text: `The setting ${name}, which the file of ${node} had`,
    command: shellWords("vi", config.file),
  }));
}

function missingFiles({ content, config }: Target): Item[] {
  const { plugins = [], trustedPlugins = [], agentFolders = [], fenceFolders = [], alertFolders = [] } = content;
  const packages = [...plugins, ...trustedPlugins].map((entry) =>
    /^\.{0,2}\//.test(entry) ? entry : (installedPackage(entry, config.baseDirectory) ?? join("node_modules", entry)),
  );
  const named = [
    ...packages,
    ...agentFolders,
    ...fenceFolders,
    ...alertFolders,
    ...(content.pluginSignatures?.keys ?? []),
  ];
  const parameters = Object.values({ ...content.transport?.parameters, ...content.quorum?.arbiter?.parameters });
  const paths = [
    ...named.map((path) => resolve(config.baseDirectory, path)),
    ...textsIn(parameters).filter(isAbsolute),
  ];
  const directories = textsIn([config.audit, config.log.file]).map(dirname);

  return [
    ...absentPaths(paths, "which the node's file names", ["cp", "-a", "SOURCE"]),
    ...absentPaths(directories, "a directory for logs", ["mkdir", "-p"]),
  ];
}

function installedPackage(name: string, directory: string): string | undefined {
  const path = join(directory, "node_modules", name);
  if (existsSync(path)) return path;
  return dirname(directory) === directory ? undefined : installedPackage(name, dirname(directory));
}

/** The files and environment variables that `secret:file:` and `secret:env:` values refer to. */
function missingReferences({ content }: Target, cib: Element): Item[] {
  const values = [...new Set([...textsIn([...passedValues(content).values()]), ...valuesBelow(cib, "")])];
  const paths = values.flatMap((value) => referencedFile(value) ?? []);
  const variables = values.flatMap((value) =>
    value.startsWith(VARIABLE_REFERENCE) ? value.slice(VARIABLE_REFERENCE.length) : [],
  );

  return [
    ...absentPaths(paths, "which holds a secret", ["install", "-D", "-m", "600", "SOURCE"]),
    ...variables.map((name): Item => {
      const text = `The variable ${name}, which holds a secret, unless the node's environment has it`;
      return { kind: "variable", name, text, command: "systemctl edit systole" };
    }),
  ];
}

/** All `value` attributes in and below an element. Pacemaker's `lrm://` is returned as a reference to its file. */
function valuesBelow({ name: tag, attributes, children }: Element, resource: string): string[] {
  const { id = "", name = "", value } = attributes;
  if (value === PACEMAKER_SECRET) return [`secret:file:${join(PACEMAKER_SECRETS_DIRECTORY, resource, name)}`];
  return [...textsIn([value]), ...children.flatMap((child) => valuesBelow(child, tag === "primitive" ? id : resource))];
}

function textsIn(values: readonly unknown[]): string[] {
  return values.filter((value) => typeof value === "string");
}

function absentPaths(paths: readonly string[], purpose: string, command: readonly string[]): Item[] {
  return [...new Set(paths)]
    .filter((path) => !existsSync(path))
    .map((name) => ({ kind: "file", name, text: `${name}, ${purpose}`, command: shellWords(...command, name) }));
}

async function missingSecrets({ config: { stateDirectory } }: Target, cib: Element): Promise<Item[]> {
  const files = new SecretFiles({ stateDirectory, warn: () => undefined });
  await files.load();

  const secrets = [...secretUsers(cib).keys()].filter(
    (name) => !files.isDurable(secretRecords(cib).get(name)?.revision ?? ""),
  );
  // Bundles are left out, because a replica gets a new key when its container starts.
  const remotes = [...remoteNodes(cib).values()].filter(({ name, kind }) => {
    const record = remoteKeyRecords(cib).get(name);
    return kind !== "bundle" && record !== undefined && !files.isDurable(record.revision);
  });

  return [
    ...secrets.map((name): Item => ({ kind: "secret", name, text: `The secret ${name}`, command: setCommand(name) })),
    ...remotes.map(({ name }): Item => {
      const text = `The key of the remote node ${name}`;
      return { kind: "remote-key", name, text, command: commandLine("remote", "invite", name) };
    }),
  ];
}

async function missingContents({ config }: Target, cib: Element): Promise<Item[]> {
  const store = new ContentStore(config.stateDirectory);
  const items: Item[] = [];
  for (const { resource, path, digest } of ownedFiles(cib)) {
    const command = shellWords("systole", "file", "set", resource, `${path}=SOURCE`);
    if ((await store.read(digest)) === undefined)
      items.push({ kind: "content", name: path, text: `The file ${path}`, command });
  }
  return items;
}

async function missingPlugins({ config }: Target, cib: Element): Promise<Item[]> {
  const { bundleDirectory, openBundleStore } = await import("../../plugin-host/bundling.ts");
  const store = openBundleStore(bundleDirectory(config.stateDirectory));
  const missing = readPluginLock(cib).plugins.filter(({ current }) => !ifReadable(() => store.read(current.sha512)));

  return missing.map(({ name, current }) => ({
    kind: "plugin",
    name,
    text: `The code of the plugin ${name}, from ${current.source}`,
    command: `${commandLine("plugin", "add", "PACKAGE")} && ${commandLine("resource", "cleanup")}`,
  }));
}
