// Surveys a resource on this node: finds the storage of each of its data paths.

import { Check } from "typebox/schema";
import { given } from "../../kernel/objects.ts";
import { redactPasswordsInValue } from "../../model/embedded-passwords.ts";
import { oneLine } from "../../model/one-line.ts";
import { type DataLocation, type Survey, surveySchema } from "../../model/preflight/survey.ts";
import type { SurveyCall } from "../../model/preflight/targets.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { mountPoints, mountTable } from "../../os/files/mounts.ts";
import { storageOf } from "../../os/files/storage.ts";
import { followTrustedLinks } from "../capabilities/files/links.ts";
import type { CheckedPath, PluginHost } from "../types.ts";

/** For links on a file system that hangs. As long as an agent has for its paths. */
const LINKS_TIMEOUT_MS = 20_000;
const MAX_FAILURE_CHARACTERS = 200;

async function locate(paths: readonly Omit<CheckedPath, "kind">[]): Promise<DataLocation[]> {
  const mounts = paths.length === 0 ? [] : mountTable();
  const locations: DataLocation[] = [];
  for (const { path, realPath } of paths)
    locations.push({ path, ...(realPath !== path && { realPath }), ...(await storageOf(realPath, mounts)) });
  return locations;
}

/** The data of a file system resource is the disk, image or directory that it mounts. A share has no path. */
async function surveyMount({ directory, device = "" }: NonNullable<SurveyCall["mount"]>): Promise<Survey> {
  // A call that hangs on a mount would keep it busy.
  const resolve = (path: string) => (mountPoints().has(path) ? path : followTrustedLinks(path, () => true));
  const path = device.replace(/^((?:PART)?(?:UUID|LABEL))=/, (_, tag: string) => `/dev/disk/by-${tag.toLowerCase()}/`);

  const data = await locate(/^\/(?!\/)/.test(path) ? [{ path, realPath: await resolve(path) }] : []);
  const mountPoint = await resolve(directory);
  return { data, ...(mountPoint !== directory && { mountPoint }) };
}

async function surveyService(call: SurveyCall, pathsOf: PluginHost["paths"]): Promise<Survey> {
  const { paths = [], failure } = (await pathsOf({ ...call, meta: {} })) ?? {};
  const data = await locate(paths.filter(({ kind }) => kind === "data" || (kind === "replicated" && !call.isCloned)));
  return { data, ...given({ failure: failure && failureText(failure) }) };
}

function failureText(text: string): string {
  return oneLine(redactPasswordsInValue(text), MAX_FAILURE_CHARACTERS);
}

export async function survey(call: SurveyCall, pathsOf: PluginHost["paths"], closing: AbortSignal) {
  const { mount } = call;
  const surveying =
    mount === undefined
      ? surveyService(call, pathsOf)
      : withDeadline(LINKS_TIMEOUT_MS, (signal) => unlessAborted(surveyMount(mount), signal), closing);
  const found = await surveying.catch(
    (error: unknown): Survey => ({ data: [], failure: failureText(errorText(error)) }),
  );

  if (found.data.length === 0 && (found.failure ?? found.mountPoint) === undefined) return undefined;
  return Check(surveySchema, found) ? found : { data: [], failure: "A path is too long, or has a control character." };
}
