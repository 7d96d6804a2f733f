// Fetches, evaluates and tests candidates: the versions of plugins that are not active yet. Each process that is
// started for that is closed again.
//
// A version is tested by running it beside the present one (update-tests.ts). The verdict is called a proof.

import type { PluginDescription, PluginOffer, PluginProof, Trust } from "../../model/plugins/schema.ts";
import { strictnessWarnings } from "../../model/plugins/strictness.ts";
import type { LockedPlugin, PluginVersion } from "../../model/records/plugin-lock.ts";
import { setBounded } from "../bounded-map.ts";
import { describePlugin } from "../catalogue/describe.ts";
import type { PluginSource } from "../catalogue/loader.ts";
import { type Manifest, unknownTimeoutProblem } from "../catalogue/manifest.ts";
import { checkClosed } from "../package/closed-check.ts";
import { digestOf } from "../package/digest.ts";
import { PluginError } from "../plugin-error.ts";
import type { RunningPlugin } from "../sandbox/plugin-pool.ts";
import type { KnownVersions } from "./known-versions.ts";
import type { LocalPlugins } from "./local-plugins.ts";
import { type SignatureRules, verifySignatures } from "./signature.ts";
import type { BundleStore } from "./store.ts";
import type { FetchedBundle, ProofRequest } from "./types.ts";
import type { UpdateTests } from "./update-tests.ts";

const MAX_CACHED_MANIFESTS = 64;

export interface CandidateOptions {
  readonly nodeName: string;
  readonly store: BundleStore;
  readonly rules: SignatureRules;
  /** Starts a process for these bytes. Rejects with PluginError. */
  readonly start: (source: PluginSource) => Promise<RunningPlugin>;
  readonly updateTests: UpdateTests;
  readonly trust: Trust;
  readonly local: LocalPlugins;
  /** Fetches a bundle from another node. */
  readonly fetch: (sha512: string) => Promise<FetchedBundle>;
}

/** The version that a new one is to replace. */
export interface Baseline {
  readonly manifest: Manifest;
  /** Undefined while it is unused on this node. */
  readonly pluginProcess: RunningPlugin["pluginProcess"] | undefined;
}

/** Turns a bundle into a source to run. Throws PluginError unless it is closed: self-contained (package/closed.ts). */
export async function closedSource(shown: string, bytes: Uint8Array): Promise<PluginSource> {
  await checkClosed(bytes, shown);
  return { shown, module: "", text: new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes) };
}

type FindLocked = (kind: string, name: string) => LockedPlugin | undefined;

export class Candidates {
  readonly #options: CandidateOptions;
  readonly #known: KnownVersions;
  readonly #locked: FindLocked;
  /** The manifests that were read, by digest. */
  readonly #manifests = new Map<string, Manifest>();

  /** `known` records each version that passed. */
  constructor(options: CandidateOptions, known: KnownVersions, locked: FindLocked) {
    this.#options = options;
    this.#known = known;
    this.#locked = locked;
  }

  /** Reads the manifest in a temporary process. */
  async readManifest(source: PluginSource): Promise<Manifest> {
    const { manifest, pluginProcess } = await this.#options.start(source);
    await pluginProcess.close();
    return manifest;
  }

  /** The manifest of a bundle that was offered, or that the lock names. Throws PluginError. */
  async manifestOf(sha512: string): Promise<Manifest> {
    const known = this.#manifests.get(sha512);
    if (known !== undefined) return known;

    const shown = "That version of the plugin";
    const manifest = await this.readManifest(await closedSource(shown, await this.bytesOf(shown, { sha512 })));
    setBounded(this.#manifests, sha512, manifest, MAX_CACHED_MANIFESTS);
    return manifest;
  }

  /** Its warnings include what would change if this strict version replaced a lax one. */
  async describe(sha512: string): Promise<PluginDescription> {
    const manifest = await this.manifestOf(sha512);
    const { kind, name, warnings = [] } = manifest;
    const plugin = describePlugin({ origin: "agreed", file: sha512, kind, name, trust: this.#options.trust, manifest });
    if (manifest.strict === undefined) return plugin;

    const replaced = await this.#inUse(manifest);
    if (replaced === undefined || (replaced !== "unreadable" && replaced.strict !== undefined)) return plugin;
    return { ...plugin, warnings: [...warnings, ...strictnessWarnings(name, replaced !== "unreadable")] };
  }

  /** The manifest of the plugin that has this kind and name now: the cluster's, or else that of the node's file. */
  async #inUse({ kind, name }: Manifest): Promise<Manifest | "unreadable" | undefined> {
    const locked = this.#locked(kind, name);
    if (locked === undefined) return (await this.#options.local.find({ kind, name }))?.manifest;
    try {
      return await this.manifestOf(locked.current.sha512);
    } catch (error) {
      if (error instanceof PluginError) return "unreadable";
      throw error;
    }
  }

  /** The bytes of a bundle, from this node's store or else from another node. Throws PluginError. */
  async bytesOf(shown: string, version: Pick<PluginVersion, "sha512">): Promise<Uint8Array> {
    const { store, fetch, nodeName } = this.#options;
    const here = store.read(version.sha512);
    if (here !== undefined) return here;
    const fetched = await fetch(version.sha512);
    if (fetched === "fetching") {
      const text = `${shown} does not run on ${nodeName} yet: its bundle has not arrived from the other nodes.`;
      throw new PluginError("plugin-fetching", text, { isTransient: true });
    }
    if (fetched !== undefined && digestOf(fetched) === version.sha512) {
      store.write(fetched);
      return fetched;
    }
    throw new PluginError(
      "plugin-missing",
      `${shown} does not run on ${nodeName}: the cluster has agreed on the bundle ${version.sha512}, and this node does not have it.`,
      { isTransient: true },
    );
  }

  /** Stores a bundle, and describes it for the operator's approval. */
  async offer(bytes: Uint8Array, signatures: readonly string[]): Promise<PluginOffer> {
    const source = await closedSource("The plugin", bytes);
    const manifest = await this.readManifest(source);
    const timeoutProblem = unknownTimeoutProblem(manifest);
    if (timeoutProblem !== undefined) throw new PluginError("plugin-manifest", timeoutProblem);
    const sha512 = this.#options.store.write(bytes);
    setBounded(this.#manifests, sha512, manifest, MAX_CACHED_MANIFESTS);
    const { problem, ...judged } = verifySignatures(
      `The ${manifest.kind} ${manifest.name}`,
      sha512,
      signatures,
      this.#options.rules,
    );
    const { policy } = this.#options.rules;
    const signature = { ...judged, policy, ...(problem === undefined ? {} : { problem: problem.message }) };
    return { sha512, plugin: await this.describe(sha512), signature };
  }

  /** Tests whether the bundle starts here and can replace `before`, which is undefined if no version is usable. */
  async prove(request: ProofRequest, shown: string, before: Baseline | undefined): Promise<PluginProof> {
    const { sha512, signatures } = request;
    const { problem } = verifySignatures(shown, sha512, signatures, this.#options.rules);
    if (problem !== undefined && this.#options.rules.policy === "require") throw problem;
    const candidate = await this.#options.start(await closedSource(shown, await this.bytesOf(shown, { sha512 })));
    try {
      const proof = await this.test(before, candidate, request);
      if (proof.good) this.#known.note(sha512);
      return proof;
    } finally {
      await candidate.pluginProcess.close();
    }
  }

  /** Tests a candidate that already runs: it must accept the parameters in use, and observe the same as `before`. */
  async test(
    before: Baseline | undefined,
    candidate: RunningPlugin,
    { shadowMs, purpose }: Pick<ProofRequest, "shadowMs" | "purpose"> = { shadowMs: 0 },
  ): Promise<PluginProof> {
    const { updateTests, nodeName } = this.#options;
    const refusal = await updateTests.refusal(before?.manifest, candidate.manifest);
    if (refusal !== undefined) return refusal;
    // A rollback is not compared with the present version, which may be the one that is wrong.
    if (purpose === "rollback")
      return { good: true, text: "it starts and accepts the parameters that are in use.", comparisons: [] };
    if (before?.pluginProcess === undefined)
      return { good: true, text: `it starts; the present version does not run on ${nodeName}.`, comparisons: [] };
    return await updateTests.compare(
      { manifest: before.manifest, pluginProcess: before.pluginProcess },
      candidate,
      shadowMs,
    );
  }
}
