// What the commands about trust in plugins do: bundle, have the node look at it, show what it may do, ask, and change the lock.

import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { writeFileSync } from "node:fs";
import type { ApiClient } from "../../../client/connection.ts";
import { fetchDropIn, findDropIn, listDropIns } from "../../../client/plugins/drop-ins.ts";
import { given } from "../../../kernel/objects.ts";
import { plan } from "../../../model/edits/plan.ts";
import {
  addPluginEdits,
  approvePluginEdits,
  findLocked,
  removePluginEdits,
  rollbackPluginEdits,
  updatePluginEdits,
  usersOf,
} from "../../../model/edits/plugin.ts";
import {
  type LockedPlugin,
  type PermissionPatterns,
  type PluginVersion,
  patternsOf,
} from "../../../model/records/plugin-lock.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { LEVEL_OF_PURPOSES } from "../../../node/rpc/plugin-trial.ts";
import { MAX_CREDENTIAL_BYTES, readFileBounded } from "../../../os/bounded-read.ts";
import { EXIT, errorText, SystoleError } from "../../../os/errors.ts";
import { fingerprintOf, signDigest } from "../../../plugin-host/trust/signature.ts";
import type { ApiResult } from "../../../protocol/control/schema.ts";
import { CliFailure, refused } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import {
  authorOf,
  type Changed,
  type ChangeOptions,
  change,
  queryCib,
  type SessionOptions,
  tell,
  withClient,
} from "../../session.ts";
import { QUERY_TIMEOUT_MS } from "../../timeouts.ts";
import {
  approve,
  grantsAfter,
  type Offer,
  offer,
  type Prepared,
  prepare,
  readSignatures,
  refuseTakenName,
  versionOf,
  withoutEmpty,
} from "./offer.ts";
import { olderNodesLines } from "./older-nodes.ts";
import {
  addedText,
  approvalText,
  forceWarning,
  proofText,
  unprovenText,
  updatedText,
  verifiedText,
  withdrawalWarnings,
} from "./trust-text.ts";

/** Beyond the time for which a new version is watched. */
const PROVE_TIMEOUT_MS = 120_000;

interface PackageFlags extends ChangeOptions {
  readonly yes?: true;
  readonly bundled?: true;
  readonly signature?: readonly string[];
  readonly allowOlderNodes?: true;
}

/** A version on its way into the lock. */
interface Candidate {
  readonly prepared: Prepared;
  readonly signatures: readonly string[];
  /** Permissions that it is not to get, as `approve --without` names them. */
  readonly without?: readonly string[] | undefined;
}

/** What came of it. */
interface Installed {
  readonly changed: Changed;
  readonly shown: readonly string[];
  readonly offered: Offer;
}

export interface AddFlags extends PackageFlags {
  readonly pending?: true;
}

export interface UpdateFlags extends PackageFlags {
  readonly force?: true;
  readonly canary?: true;
  readonly for: string;
}

export interface RollbackFlags extends ChangeOptions {
  readonly kind?: string;
  readonly force?: true;
}

export interface ApproveFlags extends ChangeOptions {
  readonly kind?: string;
  readonly without?: readonly string[];
  readonly update?: true;
  readonly allowOlderNodes?: true;
  readonly yes?: true;
}

export interface SignFlags {
  readonly key: string;
  readonly out?: string;
  readonly bundled?: true;
  readonly json?: true;
}

/** systole plugin add */
export async function addPlugin(io: CliIo, options: AddFlags, spec: string): Promise<void> {
  const signatures = readSignatures(options.signature);
  const prepared = await prepare(spec, options.bundled === true);
  const done = await withClient(io, options, (client) => add(io, options, client, { prepared, signatures }));
  say(io, options, done.changed, done.offered, options.yes || options.pending ? done.shown : []);
}

async function add(io: CliIo, options: AddFlags, client: ApiClient, candidate: Candidate): Promise<Installed> {
  const { prepared, signatures, without = [] } = candidate;
  const offered = await offer(client, prepared, signatures);
  await refuseTakenName(client, offered);
  const version = versionOf(prepared, offered, signatures);
  const { kind, name } = offered.plugin;
  const grants = without.length === 0 ? version.permissions : grantsWithout(version.permissions, without, name);
  const { cib } = await queryCib(client);
  const known = findLocked(cib, name, kind);
  const shown = [...addedText(offered, prepared, renderOptions(io)), ...withheldLines(without)];
  const isNew = "refused" in known || known.current.sha512 !== offered.sha512;
  if (isNew) refuseIfRefused(addPluginEdits(cib, kind, name, version));
  if (isNew) shown.push(...(await olderNodesLines(client, offered.plugin, prepared.bytes, options)));
  if (isNew) await refuseReplacement(client, offered.plugin, version);
  if (isNew && !options.pending) await approve(io, options, shown, `May ${name} do this?`);
  const granted = options.pending ? version : { ...version, grants };
  const changed = await change(client, authorOf(io, options), (now) => addPluginEdits(now, kind, name, granted));
  return { changed, shown, offered };
}

/** Any node may have a plugin of that name in its own file. One that does not answer makes the same test before it takes the new one. */
async function refuseReplacement(client: ApiClient, plugin: Named, version: PluginVersion): Promise<void> {
  const proof = await proveFor("add", client, plugin, version);
  if (proof === undefined || proof.good) return;
  const others = proof.nodes.filter(({ state }) => state === "refused");
  // `good` is of all nodes, so with a silent one it does not say what the node that answers has found.
  if (others.length > 0 || !proof.nodes.some(({ state }) => state === "silent"))
    refuseUnproven({ ...proof, nodes: others }, []);
}

type Named = Pick<LockedPlugin, "kind" | "name">;

/** Undefined if the node that answers runs an older release. */
async function proveFor(
  purpose: "add" | "rollback",
  client: ApiClient,
  { kind, name }: Named,
  { sha512, signatures = [] }: PluginVersion,
): Promise<ApiResult<"plugin-prove"> | undefined> {
  if ((client.hello.featureLevel ?? 1) < LEVEL_OF_PURPOSES) return undefined;
  const wish = { kind, name, sha512, signatures: [...signatures], shadowMs: 0, purpose };
  return await client.call("plugin-prove", wish, { timeoutMs: PROVE_TIMEOUT_MS });
}

function withNotes(changed: Changed, notes: readonly string[]): Changed {
  return { ...changed, notes: [...changed.notes, ...notes] };
}

function withheldLines(without: readonly string[]): string[] {
  return without.length === 0 ? [] : [`Not granted: ${without.join(", ")}.`];
}

function refuseIfRefused(result: ReturnType<typeof addPluginEdits>): void {
  if ("refused" in result) throw refused(result.code ?? "not-found", result.refused);
}

function say(
  io: CliIo,
  options: SessionOptions,
  changed: Changed,
  { plugin, sha512 }: Offer,
  shown: readonly string[],
): void {
  const { kind, name } = plugin;
  const note = changed.changed ? [] : ["This node has the plugin now."];
  tell(io, options, { ...changed, kind, name, sha512 }, [changed.summary, ...note].join("\n"), shown);
}

/** systole plugin update */
export async function updatePlugin(io: CliIo, options: UpdateFlags, spec: string): Promise<void> {
  const shadowMs = options.canary ? watchTimeMs(options.for) : 0;
  const signatures = readSignatures(options.signature);
  const prepared = await prepare(spec, options.bundled === true);
  const done = await withClient(io, options, (client) =>
    update(io, options, client, { prepared, signatures }, shadowMs),
  );
  say(io, options, done.changed, done.offered, options.yes ? done.shown : []);
}

async function update(
  io: CliIo,
  options: Omit<UpdateFlags, "for">,
  client: ApiClient,
  { prepared, signatures, without = [] }: Candidate,
  shadowMs: number,
): Promise<Installed> {
  const offered = await offer(client, prepared, signatures);
  const { kind, name } = offered.plugin;
  const { cib } = await queryCib(client);
  const known = findLocked(cib, name, kind);
  if ("refused" in known) throw refused(known.code ?? "not-found", known.refused);
  const version = versionOf(prepared, offered, signatures);
  const grants = grantsAfter(known, grantsWithout(version.permissions, without, name));
  const shown = [...updatedText(known, offered, prepared, grants, renderOptions(io)), ...withheldLines(without)];
  const warnings: string[] = [];
  if (known.current.sha512 !== offered.sha512) {
    shown.push(...(await olderNodesLines(client, offered.plugin, prepared.bytes, options)));
    if (!options.yes && (!io.inIsTerminal || options.json)) await approve(io, options, shown, "");
    const proof = await prove(client, offered, signatures, shadowMs);
    const proven = [...shown, "", ...proofText(proof, shadowMs, renderOptions(io))];
    if (!options.force) refuseUnproven(proof, options.json ? [] : proven);
    warnings.push(...withdrawalWarnings(known, { ...version, grants }, usersOf(cib, kind, name)));
    if (!proof.good) warnings.push(forceWarning(kind));
    shown.push(...proven.slice(shown.length), ...warnings);
    await approve(io, options, shown, `Shall ${name} be updated?`);
    // Who has joined while somebody watched or thought about it has proven nothing yet.
    if (!options.force && (await someCame(client, proof)))
      refuseUnproven(await prove(client, offered, signatures, 0), []);
  }
  const granted = { ...version, ...(options.force ? ({ unproven: true } as const) : {}), grants };
  const changed = await change(client, authorOf(io, options), (now) => updatePluginEdits(now, kind, name, granted));
  return { changed: withNotes(changed, warnings), shown, offered };
}

function refuseUnproven(proof: ApiResult<"plugin-prove">, shown: readonly string[]): void {
  if (proof.good) return;
  throw new CliFailure("plugin-unproven", EXIT.failed, `Nothing was changed: ${unprovenText(proof)}`, shown);
}

/** Whether a node that was absent from a proof is a member now. */
async function someCame(client: ApiClient, { nodes }: ApiResult<"plugin-prove">): Promise<boolean> {
  const absent = nodes.filter(({ state }) => state === "absent").map(({ node }) => node);
  if (absent.length === 0) return false;
  const report = await client.call("status", {}, { timeoutMs: QUERY_TIMEOUT_MS });
  const members = report.standing?.view.members.map(({ id }) => id) ?? [];
  return report.nodes.some(({ id, name }) => members.includes(id) && absent.includes(name));
}

function watchTimeMs(text: string): number {
  const ms = parseMilliseconds(text);
  if (ms !== undefined && ms > 0) return ms;
  throw new CliFailure("usage", EXIT.usage, `"${text}" is not a length of time. Say --for 30s.`);
}

function prove(
  client: ApiClient,
  { plugin, sha512 }: Offer,
  signatures: readonly string[],
  shadowMs: number,
): Promise<ApiResult<"plugin-prove">> {
  const { kind, name } = plugin;
  const wish = { kind, name, sha512, signatures: [...signatures], shadowMs };
  return client.call("plugin-prove", wish, { timeoutMs: shadowMs + PROVE_TIMEOUT_MS });
}

/** systole plugin rollback */
export async function rollbackPlugin(io: CliIo, options: RollbackFlags, name: string): Promise<void> {
  await withClient(io, options, async (client) => {
    const known = findLocked((await queryCib(client)).cib, name, options.kind);
    if ("refused" in known) throw refused(known.code ?? "not-found", known.refused);
    if (known.previous !== undefined && !options.force) {
      const proof = await proveFor("rollback", client, known, known.previous);
      if (proof !== undefined) refuseUnproven(proof, []);
    }
    const done = await change(client, authorOf(io, options), (cib) => rollbackPluginEdits(cib, name, options.kind));
    const warnings = options.force ? [forceWarning(known.kind)] : [];
    tell(io, options, withNotes(done, warnings), done.summary, warnings);
  });
}

/** systole plugin remove */
export async function removePlugin(
  io: CliIo,
  options: ChangeOptions & { readonly kind?: string },
  name: string,
): Promise<void> {
  await withClient(io, options, async (client) => {
    const done = await change(client, authorOf(io, options), (cib) => {
      const known = findLocked(cib, name, options.kind);
      if ("refused" in known) return known;
      return removePluginEdits(cib, name, usersOf(cib, known.kind, name), known.kind);
    });
    // The plugin is removed, whatever comes of this question.
    const left = (await listDropIns(client).catch(() => [])).filter(
      (one) => one.name === name && one.state === "pending",
    );
    const notes = left.map(({ file }) => `${file} is still there and is offered again. Delete it on each node.`);
    tell(io, options, { ...done, notes: [...done.notes, ...notes] }, [done.summary, ...notes].join("\n"));
  });
}

/** systole plugin approve. It replaces code of the cluster by a drop-in only with --update. */
export async function approvePlugin(io: CliIo, options: ApproveFlags, name: string): Promise<void> {
  await withClient(io, options, async (client) => {
    const known = findLocked((await queryCib(client)).cib, name, options.kind);
    const isNew = "refused" in known && known.code === undefined;
    const dropIn = isNew || options.update ? await findDropIn(client, name, options.kind) : undefined;
    if (dropIn === undefined && options.update) {
      const text = `${client.hello.node} has no drop-in "${name}". "systole plugin list" shows its drop-ins.`;
      throw refused("not-found", text);
    }
    if (dropIn?.state === "approved" && options.without === undefined) {
      const unchanged = await change(client, authorOf(io, options), () => plan([], dropIn.text));
      tell(io, options, unchanged, unchanged.summary);
    } else if (dropIn !== undefined && dropIn.state !== "approved" && (isNew || dropIn.state !== "pending")) {
      const { bundle, signatures } = await fetchDropIn(client, dropIn);
      const candidate = { prepared: bundle, signatures, without: options.without };
      const done = await (isNew ? add(io, options, client, candidate) : update(io, options, client, candidate, 0));
      say(io, options, done.changed, done.offered, options.yes ? done.shown : []);
    } else if ("refused" in known) throw refused(known.code ?? "not-found", known.refused);
    else await approveLocked(io, options, client, known);
  });
}

async function approveLocked(io: CliIo, options: ApproveFlags, client: ApiClient, known: LockedPlugin): Promise<void> {
  const { kind, name, current } = known;
  const grants = grantsWithout(current.permissions, options.without ?? [], name);
  const users = usersOf((await queryCib(client)).cib, kind, name);
  const warnings = withdrawalWarnings(known, { ...current, grants }, users);
  const shown = [...approvalText(known, grants, renderOptions(io)), ...warnings];
  await approve(io, options, shown, `May ${name} do this?`);
  const changed = await change(client, authorOf(io, options), (now) => approvePluginEdits(now, name, grants, kind));
  tell(io, options, withNotes(changed, warnings), changed.summary, options.yes ? shown : []);
}

/** Permissions less what was named: a kind, or KIND:PATTERN. */
function grantsWithout(permissions: PermissionPatterns, without: readonly string[], name: string): PermissionPatterns {
  for (const one of without) {
    const [kind = "", ...rest] = one.split(":");
    const pattern = rest.join(":");
    const known = patternsOf(permissions, kind);
    if (rest.length === 0 ? known.length > 0 : known.includes(pattern)) continue;
    throw refused(
      "not-found",
      `${name} does not ask for ${one}, so there is nothing to withhold. It asks for ${Object.keys(permissions).join(", ") || "nothing"}.`,
    );
  }
  return withoutEmpty(
    Object.entries(permissions).map(([kind, patterns]) => [
      kind,
      without.includes(kind) ? [] : patterns.filter((pattern) => !without.includes(`${kind}:${pattern}`)),
    ]),
  );
}

/** systole plugin verify */
export async function verifyPlugins(io: CliIo, options: SessionOptions, name: string | undefined): Promise<void> {
  const { plugins } = await withClient(io, options, (client) =>
    client.call("plugin-verify", {}, { timeoutMs: PROVE_TIMEOUT_MS }),
  );
  const meant = plugins.filter((plugin) => name === undefined || plugin.name === name);
  if (name !== undefined && meant.length === 0) {
    throw refused(
      "not-found",
      `The cluster has agreed on no plugin "${name}". "systole plugin list" names those that there are.`,
    );
  }
  const good = meant.every((plugin) => plugin.good);
  if (options.json) io.out(`${JSON.stringify({ ok: good, plugins: meant })}\n`);
  else io.out(`${verifiedText(meant, renderOptions(io)).join("\n")}\n`);
  if (!good)
    throw new CliFailure(
      "plugin-verify",
      EXIT.failed,
      options.json ? "" : "Something differs from what the cluster agreed on.",
    );
}

/** systole plugin bundle */
export async function writeBundle(
  io: CliIo,
  options: { readonly json?: true },
  spec: string,
  file: string,
): Promise<void> {
  const { bytes, sha512, version } = await prepare(spec, false);
  try {
    writeFileSync(file, bytes);
  } catch (error) {
    throw new SystoleError("directory-unwritable", `The bundle cannot be written to ${file}: ${errorText(error)}.`);
  }
  tell(
    io,
    options,
    { file, sha512, bytes: bytes.length, ...given({ version }) },
    `${file} has the bundle, ${bytes.length} bytes, ${sha512}.`,
  );
}

/** systole plugin sign */
export async function signPlugin(io: CliIo, options: SignFlags, spec: string): Promise<void> {
  const { sha512 } = await prepare(spec, options.bundled === true);
  const key = readPrivateKey(options.key);
  const signature = signDigest(sha512, key.privateKey);
  if (options.out === undefined && !options.json) {
    io.out(`${signature}\n`);
    return;
  }
  if (options.out !== undefined) writeFileSync(options.out, `${signature}\n`);
  const { fingerprint } = key;
  tell(
    io,
    options,
    { sha512, signature, key: fingerprint },
    `${options.out} has the signature of ${sha512} by ${fingerprint}.`,
  );
}

function readPrivateKey(file: string): { readonly privateKey: KeyObject; readonly fingerprint: string } {
  try {
    const privateKey = createPrivateKey(readFileBounded(file, MAX_CREDENTIAL_BYTES));
    if (privateKey.asymmetricKeyType !== "ed25519")
      throw new Error(`it is of type ${privateKey.asymmetricKeyType ?? "unknown"}`);
    return { privateKey, fingerprint: fingerprintOf(createPublicKey(privateKey)) };
  } catch (error) {
    throw new SystoleError(
      "key-invalid",
      `${file} is not an Ed25519 private key in PEM form (${errorText(error)}). Make one with "openssl genpkey -algorithm ed25519 -out ${file}".`,
    );
  }
}
