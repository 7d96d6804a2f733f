// Downloads a plugin's tarball over HTTPS. Only commands do so: a node gets the bundle from them, never from the URL.

import type { IncomingMessage } from "node:http";
import { Agent, get } from "node:https";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import { TARBALL_LIMITS, TrustStore } from "../../plugin-host/bundling.ts";
import { PluginError } from "../../plugin-host/plugin-error.ts";

/** The limit for a download with all its redirects. The largest tarball then needs a little over 1 Mbit/s. */
const DOWNLOAD_TIMEOUT_MS = 120_000;
const MAX_REDIRECTS = 5;
const REDIRECT_STATUSES = [301, 302, 303, 307, 308];
const UNKNOWN_AUTHORITY = /SELF_SIGNED|^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/;
const URL_REMEDY = "Check the URL, or download the tarball and name its file.";
const AUTHORITY_REMEDY =
  "If you trust the server, set NODE_EXTRA_CA_CERTS to a file with the certificate of its authority.";

export interface Download {
  readonly bytes: Uint8Array;
  /** The URL without user, password, query and fragment, any of which may be a credential. */
  readonly shown: string;
}

/** Throws PluginError `plugin-unreadable`. */
export async function download(address: string, timeoutMs = DOWNLOAD_TIMEOUT_MS): Promise<Download> {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url?.protocol !== "https:")
    throw new PluginError("plugin-unreadable", "The plugin was not downloaded: its address is not a valid HTTPS URL.", {
      remedy: URL_REMEDY,
    });

  const shown = `${url.origin}${url.pathname}`;
  const agent = new Agent({ secureContext: new TrustStore().contextFor({}) });
  try {
    const read = (signal: AbortSignal) => unlessAborted(followRedirects(url, agent, signal).then(readBody), signal);
    return { bytes: await withDeadline(timeoutMs, read), shown };
  } catch (error) {
    const cause = errorText(error).replace(/\.$/, "");
    const remedy = UNKNOWN_AUTHORITY.test(systemCode(error)) ? AUTHORITY_REMEDY : URL_REMEDY;
    throw new PluginError("plugin-unreadable", `Plugin ${shown} cannot be downloaded: ${cause}.`, { remedy });
  } finally {
    agent.destroy();
  }
}

/** The user and the password go only to the origin of `first`. */
async function followRedirects(first: URL, agent: Agent, signal: AbortSignal): Promise<IncomingMessage> {
  let url = first;
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects += 1) {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(url, { agent, signal, headers: { "user-agent": "systole" } }, resolve).on("error", reject);
    });
    const { statusCode = 0, headers } = response;
    if (statusCode === 200) return response;

    response.destroy();
    if (!REDIRECT_STATUSES.includes(statusCode) || headers.location === undefined)
      throw new Error(`${url.host} responded with status ${statusCode}`);

    url = new URL(headers.location, url);
    if (url.protocol !== "https:") throw new Error("it redirects to a URL without HTTPS");
    if (url.origin === first.origin) Object.assign(url, { username: first.username, password: first.password });
  }
  throw new Error(`it redirects more than ${MAX_REDIRECTS} times`);
}

async function readBody(response: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let totalBytes = 0;
  for await (const chunk of response) {
    totalBytes += chunk.length;
    if (totalBytes > TARBALL_LIMITS.packedBytes)
      throw new Error(`it has more than ${TARBALL_LIMITS.packedBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
