// Warns when the cluster's plugin lock names a version that this node has not tested, because it joined late or was
// offline. The node tests it before it runs it.

import type { PluginVersion } from "../../model/records/plugin-lock.ts";
import { setBounded } from "../bounded-map.ts";

const MAX_ENTRIES = 256;

/** The versions that have run or passed a test here. */
export class KnownVersions {
  readonly #digests = new Map<string, true>();

  note(sha512: string): void {
    setBounded(this.#digests, sha512, true, MAX_ENTRIES);
  }

  /** The warning, if the newly agreed version is unknown here and another one runs. */
  warningFor(shown: string, node: string, runs: PluginVersion | undefined, agreed: PluginVersion): string | undefined {
    if (runs === undefined || runs.sha512 === agreed.sha512 || this.#digests.has(agreed.sha512)) return undefined;
    // No test is due for a version that the operator has forced, or that is not approved.
    if (agreed.unproven === true || agreed.grants === undefined) return undefined;
    return `${shown}: ${node} runs a different version (${runs.sha512}) than the cluster has agreed on (${agreed.sha512}), and has missed its trial. It tests the new version now, before it uses it.`;
  }
}
