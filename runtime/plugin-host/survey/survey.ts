// Surveys a resource on this node: finds the storage of each of its data paths, and lists its files. The surveys of two
// nodes are compared to tell whether one could take over from the other (docs/internals/file-surveys.md).

import { Check } from "typebox/schema";
import { given } from "../../kernel/objects.ts";
import { redactPasswordsInValue } from "../../model/embedded-passwords.ts";
import { oneLine } from "../../model/one-line.ts";
import {
  type DataLocation,
  type FilesRequest,
  type Survey,
  surveySchema,
} from "../../model/records/preflight/survey.ts";
import type { SurveyCall } from "../../model/records/preflight/targets.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { mountPoints, mountTable } from "../../os/files/mounts.ts";
import { devicePath, storageOf } from "../../os/files/storage.ts";
import { followTrustedLinks } from "../capabilities/files/links.ts";
import type { CheckedPath, PathsFinding, PluginHost } from "../types.ts";
import { surveyFiles } from "./files.ts";

/** The timeout for a file system that hangs, the same as an agent has to declare its paths. */
const TIMEOUT_MS = 20_000;
const INVALID_PATH = "A path is too long, or has a control character.";
const MAX_FAILURE_CHARACTERS = 200;

async function locate(paths: readonly Omit<CheckedPath, "kind">[]): Promise<DataLocation[]> {
  const mounts = paths.length === 0 ? [] : mountTable();
  const locations: DataLocation[] = [];
  for (const { path, realPath } of paths)
    locations.push({ path, ...(realPath !== path && { realPath }), ...(await storageOf(realPath, mounts)) });
  return locations;
}

/** Surveys a file system resource, whose data is the disk, image or directory that it mounts. A share has no path. */
async function surveyMount({ directory, device = "" }: NonNullable<SurveyCall["mount"]>): Promise<Survey> {
  // A call that hangs on a mount would keep it busy.
  const resolve = (path: string) => (mountPoints().has(path) ? path : followTrustedLinks(path, () => true));
  const path = devicePath(device);

  const data = await locate(path === undefined ? [] : [{ path, realPath: await resolve(path) }]);
  const mountPoint = await resolve(directory);
  return { data, ...(mountPoint !== directory && { mountPoint }) };
}

/**
 * Locates the data of a service. What the instances of a clone replicate among themselves need not be shared, and is
 * left out.
 */
async function surveyService(call: SurveyCall, { paths, failure }: PathsFinding): Promise<Survey> {
  const data = await locate(paths.filter(({ kind }) => kind === "data" || (kind === "replicated" && !call.isCloned)));
  return { data, ...given({ failure: failure && failureText(failure) }) };
}

function failureText(text: string): string {
  return oneLine(redactPasswordsInValue(text), MAX_FAILURE_CHARACTERS);
}

async function surveyData(call: SurveyCall, finding: PathsFinding, signal: AbortSignal): Promise<Survey> {
  try {
    const found = await unlessAborted(call.mount ? surveyMount(call.mount) : surveyService(call, finding), signal);
    return Check(surveySchema, found) ? found : { data: [], failure: INVALID_PATH };
  } catch (error) {
    return { data: [], failure: failureText(errorText(error)) };
  }
}

/** Surveys the data of a resource and, with a `request`, its files. Undefined if there is nothing to report. */
export async function survey(
  call: SurveyCall,
  request: FilesRequest | undefined,
  pathsOf: PluginHost["paths"],
  closing: AbortSignal,
): Promise<Survey | undefined> {
  const finding = (!call.mount && (await pathsOf({ ...call, meta: {} }))) || { paths: [], problems: [] };
  const found: Survey = request?.skipsData
    ? { data: [] }
    : await withDeadline(TIMEOUT_MS, (signal) => surveyData(call, finding, signal), closing);

  const files =
    request && (await withDeadline(TIMEOUT_MS, (signal) => surveyFiles(request, finding, signal, call), closing));
  if (files === undefined) return found.data.length > 0 || (found.failure ?? found.mountPoint) ? found : undefined;

  const { keyId, incomplete } = files;
  const whole = { ...found, files: { ...files, ...(incomplete && { incomplete: failureText(incomplete) }) } };
  return Check(surveySchema, whole) ? whole : { ...found, files: { keyId, entries: [], incomplete: INVALID_PATH } };
}
