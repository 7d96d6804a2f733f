// The plugin API of the fake node. Bundles come from the tests, so they are evaluated in this process without a
// sandbox.

import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { PLUGIN_KINDS } from "../../../runtime/model/plugin-kinds.ts";
import { readPluginLock } from "../../../runtime/model/records/plugin-lock.ts";
import { errorText, SystoleError } from "../../../runtime/os/errors.ts";
import { API_VERSIONS } from "../../../runtime/plugin-host/catalogue/api-version.ts";
import { describePlugin } from "../../../runtime/plugin-host/catalogue/describe.ts";
import { checkManifest } from "../../../runtime/plugin-host/catalogue/manifest.ts";
import { summarize } from "../../../runtime/plugin-host/catalogue/summary.ts";
import { refuseOpenBundle } from "../../../runtime/plugin-host/package/closed.ts";
import { digestOf } from "../../../runtime/plugin-host/package/digest.ts";
import { PluginError } from "../../../runtime/plugin-host/plugin-error.ts";
import {
  type SignaturePolicy,
  signersOf,
  type TrustedKey,
  verifySignatures,
} from "../../../runtime/plugin-host/trust/signature.ts";
import type { ApiParams, ApiResult } from "../../../runtime/protocol/control/schema.ts";

/** The plugin trust functions of a node. */
export class FakePlugins {
  readonly bundles = new Map<string, Uint8Array>();
  readonly described: ApiResult<"plugin-version">["plugins"][number][] = [];
  keys: readonly TrustedKey[] = [];
  policy: SignaturePolicy = "off";
  /** The state that new versions report in a trial. */
  candidateSays = "running";

  async offer({ bytes: base64, signatures }: ApiParams<"plugin-offer">): Promise<ApiResult<"plugin-offer">> {
    const bytes = Uint8Array.from(Buffer.from(base64, "base64"));
    try {
      refuseOpenBundle(bytes, "The plugin");
      const module: unknown = await import(`data:text/javascript;base64,${base64}`);
      const exported: unknown =
        typeof module === "object" && module !== null && "default" in module ? module.default : undefined;
      const manifest = checkManifest(summarize(exported, PLUGIN_KINDS, API_VERSIONS), "The plugin");
      const sha512 = digestOf(bytes);
      this.bundles.set(sha512, bytes);
      const { problem, ...judged } = verifySignatures(manifest.name, sha512, signatures, {
        policy: this.policy,
        keys: this.keys,
      });
      const found = {
        origin: "agreed" as const,
        file: sha512,
        kind: manifest.kind,
        name: manifest.name,
        trust: "sandboxed" as const,
        manifest,
      };
      const signature = {
        ...judged,
        policy: this.policy,
        ...(problem === undefined ? {} : { problem: problem.message }),
      };
      this.described.push(describePlugin(found));
      return { sha512, plugin: describePlugin(found), signature };
    } catch (error) {
      if (error instanceof PluginError) throw new SystoleError("plugin-invalid", error.message);
      throw new SystoleError("plugin-invalid", `The plugin failed while it was loaded: ${errorText(error)}.`);
    }
  }

  verify(cib: Element): ApiResult<"plugin-verify"> {
    const plugins = readPluginLock(cib).plugins.map(({ kind, name, current }) => {
      const here = this.bundles.has(current.sha512);
      const bytes = { what: "bytes" as const, good: here, text: here ? "here, and as agreed" : "not on this node" };
      const approved = current.grants !== undefined;
      const approval = {
        what: "approval" as const,
        good: approved,
        text: approved ? "approved" : "nobody has approved of it",
      };
      const signers = signersOf(current.sha512, current.signatures ?? [], this.keys);
      const signed = { what: "signature" as const, good: true, text: `by ${signers.length} trusted keys` };
      return { kind, name, sha512: current.sha512, good: here && approved, findings: [bytes, approval, signed] };
    });
    return { plugins };
  }

  /** Another node's trial result for a new version. */
  otherSays: ApiResult<"plugin-prove">["nodes"][number] | undefined;
  /** That node's result when the trial is repeated. */
  saysThen: ApiResult<"plugin-prove">["nodes"][number] | undefined;

  prove({ purpose }: ApiParams<"plugin-prove">): ApiResult<"plugin-prove"> {
    const agree = this.candidateSays === "running" || purpose !== undefined;
    const comparison = { subject: "web", verb: "monitor", present: "running", candidate: this.candidateSays, agree };
    const text = agree ? "it sees what the present one sees." : "it does not see what the present one sees.";
    const nodes = this.otherSays === undefined ? [] : [this.otherSays];
    this.otherSays = this.saysThen ?? this.otherSays;
    const good = agree && nodes.every(({ state }) => state === "proven" || state === "absent");
    return { good, text, comparisons: [comparison], nodes };
  }
}
