// Supported plugin API versions: the current one and, once there is one, the previous one, so that plugins and cluster
// can be upgraded separately. All checks use this list.

import { API_VERSION } from "../../../sdk/plugin.ts";
import { oneLine } from "../../model/one-line.ts";

/** The supported versions, newest first. */
export const API_VERSIONS: readonly number[] = [API_VERSION];

export function isRunnableApi(api: unknown, apis: readonly number[] = API_VERSIONS): api is number {
  return typeof api === "number" && apis.includes(api);
}

/** The message for an unsupported version. `shown` begins it. */
export function apiProblem(shown: string, api: unknown, apis: readonly number[] = API_VERSIONS): string {
  const here = `this release supports ${apis.join(" and ")}`;
  if (typeof api !== "number" || !Number.isInteger(api) || api < 0) {
    return `${shown} declares ${oneLine(JSON.stringify(api) ?? "nothing", 80)} for its plugin API, which is not a version; ${here}.`;
  }
  const age = api < Math.max(...apis) ? "too old" : "newer than this release";
  return `${shown} uses plugin API ${api}, which is ${age}; ${here}.`;
}
