// `systole plugin verify`: checks a locked plugin on this node from scratch.

import type { PluginFinding, PluginVerification } from "../../model/plugins/schema.ts";
import { type LockedPlugin, type PluginVersion, permissionChanges } from "../../model/records/plugin-lock.ts";
import { errorText } from "../../os/errors.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { PluginError } from "../plugin-error.ts";
import { checkManifestMatches, displayName } from "./entry.ts";
import { type SignatureRules, verifySignatures } from "./signature.ts";
import type { BundleStore } from "./store.ts";

export interface VerifyDeps {
  readonly nodeName: string;
  readonly store: BundleStore;
  readonly rules: SignatureRules;
  /** Reads the manifest. Rejects with PluginError, also if the bundle is not closed. */
  readonly readManifest: (shown: string, bytes: Uint8Array) => Promise<Manifest>;
}

export interface RunState {
  /** The digest of the version that is active on this node. */
  readonly sha512: string | undefined;
  /** The plugin is ready, but unused on this node. */
  readonly isUnused: boolean;
  /** Why the lock's version does not run. */
  readonly problem: PluginError | undefined;
}

export async function verifyPlugin(
  locked: LockedPlugin,
  runs: RunState,
  tools: VerifyDeps,
): Promise<PluginVerification> {
  const { current, kind, name } = locked;
  const isAgreedVersion = runs.sha512 === current.sha512;
  const here = runs.isUnused ? "can run here as agreed, and starts when it is first used" : "runs here as agreed";
  const text = isAgreedVersion ? here : (runs.problem?.message ?? "does not run here yet");
  const findings = [
    ...(await bytesFindings(locked, runs, tools)),
    approvalFinding(current),
    signatureFinding(locked, tools.rules),
    { what: "process", good: isAgreedVersion, text } as const,
  ];
  return { kind, name, sha512: current.sha512, good: findings.every(({ good }) => good), findings };
}

async function bytesFindings(
  locked: LockedPlugin,
  { problem }: RunState,
  { nodeName, store, readManifest }: VerifyDeps,
): Promise<PluginFinding[]> {
  const { current } = locked;
  const bytes = store.read(current.sha512);
  if (bytes === undefined) {
    const code = problem?.code === "plugin-fetching" ? problem.code : "plugin-missing";
    const { message } = new PluginError(code, `${nodeName} does not have the bundle.`);
    return [{ what: "bytes", good: false, text: message }];
  }
  const here: PluginFinding = { what: "bytes", good: true, text: `${bytes.length} bytes, as agreed` };
  try {
    const manifest = await readManifest(displayName(locked), bytes);
    checkManifestMatches(displayName(locked), locked, current, manifest);
    const text = `has the agreed manifest (plugin API ${manifest.api}), and imports nothing but what is allowed`;
    return [here, { what: "manifest", good: true, text }];
  } catch (error) {
    return [here, { what: "manifest", good: false, text: errorText(error) }];
  }
}

function signatureFinding(locked: LockedPlugin, rules: SignatureRules): PluginFinding {
  const { sha512, signatures = [] } = locked.current;
  const { text, problem } = verifySignatures(displayName(locked), sha512, signatures, rules);
  return { what: "signature", good: problem === undefined || rules.policy !== "require", text };
}

function approvalFinding({ grants, permissions }: PluginVersion): PluginFinding {
  if (grants === undefined) return { what: "approval", good: false, text: "it has not been approved" };
  const withheld = permissionChanges(permissions, grants).filter(({ change }) => change === "removed");
  const list = withheld.map(({ kind, pattern }) => `${kind} ${pattern}`).join(", ");
  return {
    what: "approval",
    good: true,
    text: withheld.length === 0 ? "approved, with all it asks for" : `approved, without ${list}`,
  };
}
