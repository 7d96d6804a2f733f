// Opens a tunnel through an HTTP proxy. Plain HTTP uses a tunnel too, so that no cache can answer in place of a device.
//
// undici's ProxyAgent is not used, because it would make the TLS handshake without checking a pinned certificate.

import { Socket } from "node:net";
import { unescape as percentDecode } from "node:querystring";
import type { Dispatcher } from "undici";
import { AgentError } from "../../../../sdk/errors.ts";
import { basicAuthorization } from "../../../../sdk/http-client.ts";
import { assert } from "../../../kernel/assert.ts";
import { errorText, systemCode } from "../../../os/errors.ts";
import { PluginError } from "../../plugin-error.ts";

const AUTHENTICATION_REQUIRED = 407;

/** An error of the proxy. It has its own system code, so that a plugin does not take it for a fault of the target. */
function proxyFailure(proxy: URL, what: string): AgentError {
  return new AgentError("generic", `The proxy ${proxy.origin} ${what}`, { systemCode: "ERR_PROXY_TUNNEL" });
}

function credentialsOf({ username, password }: URL): Record<string, string> {
  if (username === "" && password === "") return {};
  return { "proxy-authorization": basicAuthorization(percentDecode(username), percentDecode(password)) };
}

/** Opens a tunnel to `target` (`host:port`), whose name the proxy resolves. `dispatcher` connects to the proxy. */
export async function openTunnel(dispatcher: Dispatcher, proxy: URL, target: string): Promise<Socket> {
  const request = { origin: proxy.origin, path: target, headers: { host: target, ...credentialsOf(proxy) } };
  const { statusCode, socket } = await dispatcher.connect(request).catch((error: unknown) => {
    if (error instanceof PluginError) throw error;
    const code = error instanceof AgentError ? error.systemCode : systemCode(error);
    throw proxyFailure(proxy, `cannot be reached: ${code || errorText(error)}.`);
  });

  assert(socket instanceof Socket, "a tunnel is not a socket");
  // Later errors are seen by the next read or write.
  socket.on("error", () => undefined);
  if (statusCode >= 200 && statusCode <= 299) return socket;

  socket.destroy();
  const remedy =
    statusCode === AUTHENTICATION_REQUIRED
      ? "Check the user and the password in its URL."
      : "Check that it allows and reaches this host and port.";
  throw proxyFailure(proxy, `answered CONNECT ${target} with ${statusCode}. ${remedy}`);
}
