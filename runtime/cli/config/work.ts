// What `config export, plan, apply` do.

import { estimateDowntime, interruptionText } from "../../client/change/downtime.ts";
import type { ApiClient } from "../../client/connection.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { childNamed, type Element, element, withChildren } from "../../kernel/cib/element.ts";
import { formatVersion } from "../../kernel/cib/version.ts";
import type { CibVersion } from "../../kernel/messages.ts";
import { type Agents, configurationOf, shortDefaultWarnings } from "../../model/as-code/build.ts";
import { describeConfiguration } from "../../model/as-code/describe.ts";
import { FileFault, type Part } from "../../model/as-code/document.ts";
import { type LostSecret, withoutSecrets } from "../../model/as-code/kept-secrets.ts";
import { fileText } from "../../model/as-code/text.ts";
import { clusterProperties } from "../../model/edits/cluster.ts";
import { keepSafetyState } from "../../model/records/safety-state.ts";
import { type Problem, problemText, validateCib } from "../../model/validate.ts";
import { EXIT } from "../../os/errors.ts";
import { redact } from "../../plugin-host/catalogue/redact.ts";
import { refuseBlotted, refuseUnusable } from "../commands/cib/agent-check.ts";
import { interruptedBy, type Preview, previewOf } from "../commands/cib/plan.ts";
import { warnIfVetoed } from "../commands/resource/veto.ts";
import { askYes } from "../confirm.ts";
import { CliFailure, refused } from "../failure.ts";
import type { CliIo } from "../io.ts";
import {
  authorOf,
  type ChangeOptions,
  changeFailure,
  queryCib,
  requestChange,
  type SessionOptions,
  tell,
  withClient,
} from "../session.ts";
import { tellAndWait } from "../tell-change.ts";
import { ConfigurationFault } from "./bundle.ts";
import { agentsBelow, agentsOfParts, knownAgents } from "./known-agents.ts";
import { type ReadConfiguration, readConfigurationFile } from "./read.ts";

/** Monitoring and CI tell it from a failure. */
const DIFFERS = 2;

/** Prints the configuration as a file. */
export async function exportConfiguration(io: CliIo, options: SessionOptions): Promise<void> {
  const text = await withClient(io, options, async (client) => {
    const { cib } = await queryCib(client);
    const agents = await knownAgents(client, agentsBelow(cib));
    const { "cluster-name": name } = clusterProperties(cib);
    return fileText(describeConfiguration(cib, agents), [
      `The configuration of ${name === undefined ? "the cluster" : `the cluster ${name}`}.`,
      "Change it here, see what would follow (systole config plan FILE), and apply it (systole config apply FILE).",
    ]);
  });
  io.out(options.json ? `${JSON.stringify({ ok: true, text })}\n` : text);
}

/** A file beside the cluster that it is for. */
interface Prepared {
  readonly version: CibVersion;
  readonly configuration: Element;
  /** The whole CIB with that configuration. */
  readonly next: Element;
  /** The CIB that runs. */
  readonly cib: Element;
  /** What would change and follow, without secrets. */
  readonly preview: Preview;
  readonly warnings: readonly string[];
}

/** Reads the file, and looks what it would change. */
async function prepare(io: CliIo, client: ApiClient, file: string, force: boolean): Promise<Prepared> {
  const read = await readConfigurationFile(file).catch(asFailure);
  const { version, cib } = await queryCib(client);
  const running = childNamed(cib, "configuration") ?? element("configuration");
  const used = [...agentsBelow(running), ...agentsOfParts(read.document.resources)];
  const agents = await knownAgents(client, used);
  const { configuration, notes } = wantedOf(read, cib, agents, file);
  const places = placesOf(read);
  const sentence = (problem: Problem): string => {
    const id = /.*\/(?:primitive|group|clone|alert)\[@id='([^']+)'\]/.exec(problem.path)?.[1] ?? "";
    return `${places.get(id) ?? file}: ${id === "" ? problemText(problem) : `${id}: ${problem.text}`}`;
  };
  const next = { ...cib, children: cib.children.map((child) => (child === running ? configuration : child)) };
  const problems = validateCib(next);
  const wrong = problems.filter(({ severity }) => severity === "error");
  if (wrong.length > 0) throw invalid(`The cluster cannot be what ${file} says:`, wrong.map(sentence));
  refuseBlotted(diffElements(running, configuration), file);
  const warnings = await refuseUnusable(client, configuration, running, { force, sentence });
  const secrets = [running, configuration].flatMap((one) => withoutSecrets(one, agents).secrets);
  const { lines, data } = previewOf(io, cib, next);
  const times = data.changes.length === 0 ? [] : await estimateDowntime(client, data.actions);
  const clean = (texts: readonly string[]): string[] => texts.map((text) => redact(text, secrets));
  const preview = {
    lines: [...clean(lines), ...times.map(interruptionText)],
    data: { ...data, changes: clean(data.changes) },
  };
  const cycles = problems.filter(({ code }) => code === "order-cycle").map(sentence);
  const all = [...read.notes, ...notes, ...warnings, ...cycles, ...shortDefaultWarnings(next, agents)];
  return { version, cib, configuration, next, preview, warnings: all };
}

function invalid(message: string, details: readonly string[] = []): CliFailure {
  return new CliFailure("invalid", EXIT.data, message, details);
}

function asFailure(error: unknown): never {
  throw error instanceof ConfigurationFault ? invalid(error.message) : error;
}

/** Where each resource stands in the file. */
function placesOf({ document, located }: ReadConfiguration): ReadonlyMap<string, string> {
  const places = new Map<string, string>();
  const collect = (part: Part): void => {
    const id = part.kind === "element" ? part.attributes["id"] : part.id;
    const place = located(part.at);
    if (id !== undefined && place !== undefined) places.set(`${id}`, place);
    for (const inner of part.kind === "element" ? part.children : "members" in part ? part.members : []) collect(inner);
  };
  [...document.resources, ...(document.alerts ?? [])].forEach(collect);
  return places;
}

function wantedOf(
  { document, located }: ReadConfiguration,
  cib: Element,
  agents: Agents,
  file: string,
): { readonly configuration: Element; readonly notes: readonly string[] } {
  try {
    const { configuration, lost, ignored } = configurationOf(document, cib, agents);
    const guarded = keepSafetyState(withChildren(cib, [configuration]), cib).cib;
    const notes =
      ignored.length === 0
        ? []
        : [`Not applied, because agents maintain these values: ${ignored.join(", ")}. Remove them from ${file}.`];
    if (lost.length === 0) return { configuration: childNamed(guarded, "configuration") ?? configuration, notes };
    throw lostSecrets(lost, file);
  } catch (error) {
    if (!(error instanceof FileFault)) throw error;
    throw invalid(`${located(error.at) ?? file}: ${error.message}`);
  }
}

function lostSecrets(lost: readonly LostSecret[], file: string): CliFailure {
  const ambiguous = lost.filter(({ isAmbiguous }) => isAmbiguous);
  const lines = (ambiguous.length > 0 ? ambiguous : lost).map(
    ({ resource, parameter }) => `${parameter} of ${resource}`,
  );
  const text =
    ambiguous.length > 0
      ? `In ${file}, secret:kept does not identify one value of the cluster. Export again and repeat your change, keeping the ids of the export; or write the value itself.`
      : `${file} keeps secrets that this cluster does not have. Write each value in the place of secret:kept, or put a parameter into a file on every node and name the file: secret:file:/etc/systole/NAME`;
  return invalid(text, [...new Set(lines)]);
}

/** Shows where the cluster differs from the file. */
export async function planConfiguration(io: CliIo, options: SessionOptions, file: string): Promise<void> {
  const { preview, warnings, version } = await withClient(io, options, async (client) => {
    const prepared = await prepare(io, client, file, false);
    await warnIfVetoed(io, {}, client, prepared.cib, prepared.next);
    return prepared;
  });
  const isSame = preview.data.changes.length === 0;
  const text = isSame
    ? `The cluster is as ${file} says.`
    : `The cluster differs from ${file}. To make it the same: systole config apply ${file}`;
  const lines = isSame ? warnings : [...warnings, ...preview.lines];
  tell(io, options, { ...preview.data, warnings, same: isSame, version }, text, lines);
  if (!isSame) throw new CliFailure("differs", DIFFERS, "");
}

/** What the command was asked. */
export interface ApplyFlags extends ChangeOptions {
  readonly force?: true;
}

/** Makes the cluster what the file says. */
export async function applyConfiguration(io: CliIo, options: ApplyFlags, file: string): Promise<void> {
  await withClient(io, options, async (client) => {
    const prepared = await prepare(io, client, file, options.force === true);
    const { preview, warnings, version, configuration, next } = prepared;
    const report = { ...preview.data, warnings };
    if (preview.data.changes.length === 0) {
      const text = `Nothing to change: the cluster is as ${file} says.`;
      return tellAndWait(io, options, client, {
        data: { ...report, changed: false, version },
        lines: [...warnings, text],
      });
    }
    if (!options.json) io.out(`${[...warnings, ...preview.lines].join("\n")}\n`);
    await askAbout(io, options, interruptedBy(preview.data.actions));
    const edits = [{ edit: "replace-configuration", element: configuration } as const];
    const record = { author: authorOf(io, options), summary: `config apply ${file}` };
    const outcome = await requestChange(client, edits, prepared, record);
    if (outcome.outcome !== "done") throw changeFailure(outcome);
    const done = `Applied; the configuration is now ${formatVersion(outcome.version)}.`;
    const data = { ...report, changed: true, version: outcome.version };
    await tellAndWait(io, options, client, { data, lines: [done], before: prepared.cib, changed: next });
  });
}

/** Nothing that runs is interrupted without a person's word. */
async function askAbout(io: CliIo, { yes, json }: ApplyFlags, interrupted: readonly string[]): Promise<void> {
  if (yes || interrupted.length === 0) return;
  const what = `This interrupts ${interrupted.join(", ")}.`;
  if (!io.inIsTerminal || json) {
    throw refused(
      "not-confirmed",
      `Nothing was changed. ${what} There is no terminal to ask, so add --yes if you want that.`,
    );
  }
  if (!(await askYes(io, `${what} Go on?`))) throw refused("not-confirmed", "Nothing was changed.");
}
