// Tests a new version of a plugin before an update. It must accept the parameters in use (parameter-fit.ts), and
// observe the same as the present version (comparison.ts).

import type { Element } from "../../kernel/cib/element.ts";
import { baseId } from "../../model/cib/resources.ts";
import type { PluginProof } from "../../model/plugins/schema.ts";
import type { AgentCall } from "../../services/calls.ts";
import { isNative } from "../../services/executor/ocf.ts";
import { setBounded } from "../bounded-map.ts";
import { openStartRecords } from "../calls/started.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import type { RunningPlugin } from "../sandbox/plugin-pool.ts";
import type { UpdateTestOptions } from "./comparison.ts";
import { configuredUses, parameterMismatch, type Use } from "./parameter-fit.ts";
import { mismatchProof } from "./proof.ts";

/** The most resources whose last monitor call is kept. */
const MAX_ENTRIES = 1_024;

/** Tracks the uses of plugins on this node, and repeats their observations with any version. */
export class UpdateTests {
  readonly #monitors = new Map<string, AgentCall>();
  readonly #options: UpdateTestOptions;
  #cib: Element = { name: "cib", attributes: {}, children: [] };

  constructor(options: UpdateTestOptions) {
    this.#options = options;
  }

  noteCib(cib: Element): void {
    this.#cib = cib;
  }

  /** Remembers the last monitor call of each plugin's resource, which both versions repeat in a comparison. */
  noteAgent(call: AgentCall): void {
    if (isNative(call.resource) && call.verb === "monitor")
      setBounded(this.#monitors, call.resource.id, call, MAX_ENTRIES);
  }

  /**
   * Refuses a version that does not accept the parameters in use: those of the configuration, and those with which
   * running resources were started. Configured parameters that `present`, the version in use, refuses too are ignored.
   */
  async refusal(present: Manifest | undefined, candidate: Manifest): Promise<PluginProof | undefined> {
    const { deps } = this.#options;
    const arbiter = this.#options.arbiter();
    const uses = configuredUses(this.#cib, candidate);
    if (candidate.kind === "arbiter" && arbiter?.plugin === candidate.name)
      uses.push({ id: "The arbiter", parameters: arbiter.parameters });
    const configured = uses.map(async (use) => {
      const fitsNow =
        present !== undefined && (await parameterMismatch(present, use, "", deps.readSecret)) === undefined;
      return fitsNow ? await parameterMismatch(candidate, use, `${use.id} as configured`, deps.readSecret) : undefined;
    });
    const started = (candidate.kind === "resource-agent" ? this.#started(candidate.name, uses) : []).map((use) =>
      parameterMismatch(candidate, use, `${use.id} as started on ${deps.nodeName}`, deps.readSecret),
    );
    const mismatches = [...new Set(await Promise.all([...configured, ...started]))].filter(
      (text) => text !== undefined,
    );
    return mismatches.length === 0 ? undefined : mismatchProof(mismatches);
  }

  async compare(present: RunningPlugin, candidate: RunningPlugin, shadowMs = 0): Promise<PluginProof> {
    const { Comparison } = await import("./comparison.ts");
    return await new Comparison(this.#options, this.#monitors, () => this.#cib).compare(present, candidate, shadowMs);
  }

  /**
   * The uses of an agent according to the start records. Resources that were deleted while this node was down are
   * skipped, because nothing monitors them.
   */
  #started(name: string, configured: readonly Use[]): Use[] {
    const { states } = this.#options.deps;
    const records = openStartRecords(states);
    const known = new Set([...configured, ...[...this.#monitors.values()].map(({ resource }) => resource)].map(idOf));
    return states.instances().flatMap((id) => {
      const record = known.has(baseId(id)) ? records.of(id) : undefined;
      return record?.type === name ? [{ id, parameters: record.parameters }] : [];
    });
  }
}

const idOf = ({ id }: { readonly id: string }): string => baseId(id);
