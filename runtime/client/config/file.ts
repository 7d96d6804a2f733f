// Configuration as code: exports the running configuration as TypeScript, and turns such a file into a change.

import { cautions } from "../../advice/table.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { childNamed, type Element, element, withChildren } from "../../kernel/cib/element.ts";
import { validateChangedView } from "../../model/acl/validate.ts";
import { type Agents, configurationOf, shortDefaultWarnings } from "../../model/as-code/build.ts";
import { describeConfiguration } from "../../model/as-code/describe.ts";
import { ConfigFileError, type Part } from "../../model/as-code/document.ts";
import { type LostSecret, withoutSecrets } from "../../model/as-code/kept-secrets.ts";
import { fileText } from "../../model/as-code/text.ts";
import { clusterProperties } from "../../model/edits/cluster.ts";
import { plan } from "../../model/edits/plan.ts";
import { keepDrbdFences } from "../../model/records/drbd/kept-fences.ts";
import { keepSafetyState } from "../../model/records/safety-state.ts";
import { type Diagnostic, problemText } from "../../model/validate.ts";
import { invalidData, type SystoleError } from "../../os/errors.ts";
import type { Binder } from "../binding/binder.ts";
import { refuseRedacted, refuseUnusable } from "../change/agent-check.ts";
import type { ChangeSpec } from "../change/change.ts";
import { requireWithinLimits } from "../cib/limits.ts";
import { withSiteDefaults } from "../resources/site-defaults.ts";
import { queryCib, type Session, type VersionedCib } from "../session.ts";
import { ConfigurationFault } from "./bundle.ts";
import { ConfigurationChange, lockChange } from "./change.ts";
import { withFileOptions, withFileParameters } from "./files.ts";
import { agentsBelow, agentsOfParts, knownAgents } from "./known-agents.ts";
import { exportedPins, type Pins, resolvePins } from "./pins.ts";
import { type ReadConfiguration, readConfigurationFile } from "./read.ts";
import { secretNames } from "./secret-names.ts";

export async function exportConfiguration(connection: Session): Promise<string> {
  const { cib } = await queryCib(connection);
  const agents = await knownAgents(connection, agentsBelow(cib));
  const { "cluster-name": name } = clusterProperties(cib);
  const document = describeConfiguration(cib, agents, await secretNames(connection, [cib], { isDeclaredOnly: true }));
  return fileText({ ...(await withFileOptions(connection, document, cib)), plugins: exportedPins(cib) }, [
    `The configuration of ${name === undefined ? "the cluster" : `the cluster ${name}`}.`,
    "Change it here, see what would follow (systole config plan FILE), and apply it (systole config apply FILE).",
  ]);
}

/** The change that makes the cluster match the file. The file runs in the sandbox. */
export async function loadConfiguration(
  session: Session,
  file: string,
  { force = false } = {},
): Promise<ConfigurationChange> {
  const written = await readConfigurationFile(file, { name: session.hello.cluster, host: session.host }).catch(
    asFailure,
  );
  const base = await queryCib(session);
  const { document, contents } = await withFileParameters(session, written.document, base.cib, file);
  const read = { ...written, document };
  const pins = await resolvePins(session, read, base.cib, file);

  const specFor = async (now: VersionedCib) => ({
    ...(await specOf(session, { read, file, pins, force }, now)),
    contents,
  });
  const spec = await specFor({ ...base, cib: lockChange(pins.pending, base.cib).cib });
  return new ConfigurationChange(session, spec, { base, pins: pins.pending, rest: specFor });
}

interface LoadedFile {
  readonly read: ReadConfiguration;
  readonly file: string;
  readonly pins: Pins;
  readonly force: boolean;
}

/**
 * The change for a loaded file. The configuration is built and checked for the pinned versions, whether they are
 * installed yet or not.
 */
async function specOf(
  session: Session,
  { read, file, pins, force }: LoadedFile,
  { version, cib }: VersionedCib,
): Promise<ChangeSpec> {
  const candidates = pins.pending.map(({ plugin }) => plugin);
  const running = childNamed(cib, "configuration") ?? element("configuration");
  const used = [...agentsBelow(running), ...agentsOfParts(read.document.resources)];
  const agents = await knownAgents(session, used, candidates);
  const { configuration, notes } = wantedOf(read, cib, agents, file);

  const places = placesOf(read);
  const format = (problem: Diagnostic<string>): string => {
    const id = /.*\/(?:primitive|group|clone|bundle|alert)\[@id='([^']+)'\]/.exec(problem.path)?.[1] ?? "";
    return `${places.get(id) ?? file}: ${id === "" ? problemText(problem) : `${id}: ${problem.text}`}`;
  };

  const next = { ...cib, children: cib.children.map((child) => (child === running ? configuration : child)) };
  const problems = validateChangedView(next, cib);
  const wrong = problems.filter(({ severity }) => severity === "error");
  if (wrong.length > 0) throw invalidData("invalid", `${file} cannot be applied to this cluster:`, wrong.map(format));
  await requireWithinLimits(session, next, cib);

  const changes = diffElements(running, configuration);
  refuseRedacted(changes, file);
  const warnings = await refuseUnusable(session, configuration, running, {
    force,
    format,
    plugins: candidates.map((plugin) => plugin.file),
  });

  // Redact what either the pinned or the installed version declares secret. The pinned version may have dropped the
  // declaration, and is not approved yet.
  const versions = candidates.length === 0 ? [agents] : [agents, await knownAgents(session, used)];
  const declared = await secretNames(session, [running, configuration], { isDeclaredOnly: true });
  const secrets = versions.flatMap((known) =>
    [running, configuration].flatMap((section) => withoutSecrets(section, known, declared).secrets),
  );

  const edits = changes.length === 0 ? [] : [{ edit: "replace-configuration", element: configuration } as const];
  return {
    base: { version, cib },
    edit: () => plan(edits, `config apply ${file}`),
    problems: [
      ...cautions([...read.notes, ...pins.notes, ...notes]),
      ...warnings,
      ...cautions(shortDefaultWarnings(next, agents)),
    ],
    format,
    secrets,
    force,
    forceRemoval: force,
  };
}

function asFailure(error: unknown): never {
  throw error instanceof ConfigurationFault ? invalidData("invalid", error.message) : error;
}

/** The source position of each resource, by id. */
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

/** The configuration that the file describes, with the values that the cluster, its agents and DRBD maintain. */
function wantedOf(
  { document, located }: ReadConfiguration,
  cib: Element,
  agents: Agents,
  file: string,
): { readonly configuration: Element; readonly notes: readonly string[] } {
  try {
    const { configuration, lost, ignored } = configurationOf(withSiteDefaults(document, cib), cib, agents);
    const { cib: guarded, kept } = keepDrbdFences(keepSafetyState(withChildren(cib, [configuration]), cib).cib, cib);
    const notes =
      ignored.length === 0
        ? []
        : [`Not applied, because agents maintain these values: ${ignored.join(", ")}. Remove them from ${file}.`];
    if (kept.length > 0) notes.push(`Kept as they are, because DRBD maintains them: ${kept.join(", ")}.`);
    if (lost.length === 0) return { configuration: childNamed(guarded, "configuration") ?? configuration, notes };
    throw lostSecrets(lost, file);
  } catch (error) {
    if (!(error instanceof ConfigFileError)) throw error;
    throw invalidData("invalid", `${located(error.at) ?? file}: ${error.message}`);
  }
}

function lostSecrets(lost: readonly LostSecret[], file: string): SystoleError {
  const ambiguous = lost.filter(({ isAmbiguous }) => isAmbiguous);
  const lines = (ambiguous.length > 0 ? ambiguous : lost).map(
    ({ resource, parameter }) => `${parameter} of ${resource}`,
  );
  const text =
    ambiguous.length > 0
      ? `In ${file}, secret:kept does not identify one value of the cluster. Export again and repeat your change, keeping the ids of the export; or write the value itself.`
      : `${file} keeps secrets that this cluster does not have. Write each value instead of secret:kept, or put a parameter into a file on every node and name the file: secret:file:/etc/systole/NAME`;
  return invalidData("invalid", text, [...new Set(lines)]);
}

export const configFileOperations = ({ bind, checked, text, force }: Binder) => ({
  export: bind(exportConfiguration),
  load: checked(loadConfiguration, "load(file, options)", text, force),
});
