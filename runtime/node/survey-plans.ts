// Prepares and filters surveys. A survey records where a resource's data lies on one node, and which files it has
// there, so that the nodes can be compared. This file decides what a survey covers, when it is repeated early, and
// which parts of its result may be published.

import { hkdfSync } from "node:crypto";
import { resolve } from "node:path";
import { Compile } from "typebox/compile";
import type { Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import type { Moment } from "../model/cib/moment.ts";
import { agentOf } from "../model/cib/resources.ts";
import { nodeStates } from "../model/cib/status-section.ts";
import { redactPasswordsInValue } from "../model/embedded-passwords.ts";
import { traitValues } from "../model/plugins/traits.ts";
import { type FilesRequest, type Survey, type SurveyedFiles, surveySchema } from "../model/records/preflight/survey.ts";
import { declaredPaths, identityOf, type SurveyCall, surveyCall } from "../model/records/preflight/targets.ts";
import { type Definition, recordedSurvey } from "../model/records/preflight.ts";

const KEY_BYTES = 32;
const HAS_SECRET = "The result contains a secret.";
const surveyValidator = Compile(surveySchema);

export interface SurveyPlan {
  readonly call: SurveyCall;
  readonly files: Omit<FilesRequest, "key" | "mountPoints">;
}

export function serviceOf(definition: Definition): FilesRequest["service"] {
  const { class: manager, type } = identityOf(definition);
  if (manager === "systemd" || manager === "service" || manager === "lsb") return { manager, name: type };

  const [name] = traitValues(definition.traits, "unitParameter", definition.parameters);
  return name === undefined ? undefined : { manager: "systemd", name };
}

/** Undefined if the resource can have neither data nor files. */
export function planSurvey(definition: Definition, cib: Element): SurveyPlan | undefined {
  const { resource, traits } = definition;
  const pathsIn = (name: string) => declaredPaths(resource, name).map((path) => resolve(path));
  const dataCall = surveyCall(definition, cib);
  const service = serviceOf(definition);
  const added = pathsIn("compare-paths");

  // A plugin can name its files itself. One that only observes, or only holds an address, has none.
  const mayDeclare = agentOf(resource).startsWith("ocf:systole:") && !traits.passive && traits.supplies !== "address";
  if (!mayDeclare && (dataCall ?? service ?? added[0]) === undefined) return undefined;

  const parameters = Object.fromEntries(definition.parameters);
  return {
    call: dataCall ?? { resource: identityOf(definition), parameters, isCloned: false },
    files: { added, ignored: pathsIn("compare-ignore"), skipsData: !dataCall, ...given({ service }) },
  };
}

/**
 * The key for the digests of a resource's files. Each resource has its own, because a remote node gets the keys of the
 * resources that it may run.
 */
export function digestKey(clusterKey: Uint8Array, resource: string): string {
  return Buffer.from(hkdfSync("sha256", clusterKey, resource, "systole-file-digests", KEY_BYTES)).toString("hex");
}

/** The part of a list of files that shows whether another node has the same ones. It leaves out their contents. */
function outline({ keyId, entries, identities = [] }: SurveyedFiles): string {
  const checked = entries.filter(({ kind }) => kind !== "unchecked");
  const devices = identities.filter(({ kind }) => kind === "device");
  return JSON.stringify([keyId, checked.map(({ path, state, summary }) => [path, state, summary?.present]), devices]);
}

/**
 * Whether to repeat the survey early: it has failed, or another node lists other files, which may be reported as a
 * problem.
 */
export function isInDoubt(survey: Survey | undefined, { resource }: Definition, cib: Element, moment: Moment): boolean {
  if (survey?.failure !== undefined) return true;
  if (survey?.files === undefined) return false;

  const local = outline(survey.files);
  return nodeStates(cib).some(({ attributes }) => {
    const peer = recordedSurvey(cib, resource, attributes["uname"] ?? "", moment);
    return surveyValidator.Check(peer) && peer.files !== undefined && outline(peer.files) !== local;
  });
}

/** Removes the parts of a survey that contain a secret, as the target of a link or the message of a program may. */
export function withoutSecrets({ files, ...rest }: Survey, redact: (text: string) => string): Survey {
  const isPublic = (text = "") => redactPasswordsInValue(redact(text)) === text;
  const hasPublicPath = ({ path, realPath }: { path: string; realPath?: string }) =>
    isPublic(path) && isPublic(realPath);

  const survey = isPublic(rest.failure) && rest.data.every(hasPublicPath) ? rest : { data: [], failure: HAS_SECRET };
  if (files === undefined) return survey;

  const lists = given({
    entries: files.entries.filter(hasPublicPath),
    extras: files.extras?.filter(hasPublicPath),
    identities: files.identities?.filter(({ name, mountPoints = [] }) => [name, ...mountPoints].every(isPublic)),
    privateDirectories: files.privateDirectories?.filter(isPublic),
  });
  const shown = { ...files, ...lists };
  const isWhole = JSON.stringify(shown) === JSON.stringify(files) && isPublic(files.incomplete);
  return { ...survey, files: isWhole ? files : { ...shown, incomplete: HAS_SECRET } };
}
