// Formats the proof, which is the verdict on a new plugin version. Its text claims no more than was compared.

import type { PluginProof, ProbeComparison } from "../../model/plugins/schema.ts";

/** Results of a successful observation. */
export const OBSERVED_STATES: ReadonlySet<string> = new Set(["running", "promoted", "stopped", "on", "off", "answers"]);
/** The result of an observation that was skipped, because a fence needed the BMC. */
export const BUSY = "busy";
/** The result of an observation that was not made, because the round had reached its limit of time or calls. */
export const NOT_READ = "not read";

/** The most entries that a verdict lists, because it has to fit into a message between nodes. */
const LISTED = 5;

function listed(entries: readonly string[], separator = ", "): string {
  const more = entries.length > LISTED ? [`(${entries.length - LISTED} more)`] : [];
  return [...entries.slice(0, LISTED), ...more].join(separator);
}

const subjects = (comparisons: readonly ProbeComparison[]): string =>
  listed([...new Set(comparisons.map(({ subject }) => subject))]);

/** The verdict on a version that refuses parameters in use. `misfits` has a sentence for each, and at least one. */
export function mismatchProof(misfits: readonly string[]): PluginProof {
  const text = `that version does not accept parameters that are in use. ${listed(misfits, " ")} Use a version that accepts them, for example by a default, or correct the configuration and restart what runs.`;
  return { good: false, text, comparisons: [] };
}

/**
 * The verdict on the comparisons of the present version with the new one. It is bad if they differ, or if a busy device
 * could not be read. A subject that the present version could not read does not count against the new one, but is
 * named.
 */
export function proofOf(comparisons: readonly ProbeComparison[], rounds = 1): PluginProof {
  const disagreeing = comparisons.filter(({ agree }) => !agree);
  const differs = disagreeing.filter(({ present, candidate }) => present !== BUSY && candidate !== BUSY);
  if (differs.length > 0) {
    const all = listed(
      differs.map(({ subject, present, candidate }) => `${subject} (${present} before, ${candidate} now)`),
    );
    return { good: false, text: `the new version reports other states than the present one: ${all}.`, comparisons };
  }

  if (disagreeing.length > 0) {
    const text = `${subjects(disagreeing)} could not be compared: the device is busy with other calls. Try again.`;
    return { good: false, text, comparisons };
  }
  if (comparisons.length === 0)
    return { good: true, text: "it starts; there is nothing to compare here.", comparisons };

  const unread = comparisons.filter(({ present }) => !OBSERVED_STATES.has(present));
  const often = rounds === 1 ? "" : ` in ${rounds} rounds`;
  const same =
    unread.length === comparisons.length ? "" : ` and reports the same states as the present version${often}`;
  const rest =
    unread.length === 0 ? "" : ` Not compared: ${subjects(unread)}, for lack of a reading by the present version.`;
  return { good: true, text: `it starts${same}.${rest}`, comparisons };
}
