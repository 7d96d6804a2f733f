// Opens a tunnel through an HTTP proxy. Plain HTTP uses a tunnel too, so that no cache can answer in place of a device.

import type { Socket } from "node:net";
import { unescape as percentDecode } from "node:querystring";
import { AgentError } from "../../../../sdk/errors.ts";
import { basicAuthorization } from "../../../../sdk/http-client.ts";
import { errorText, systemCode } from "../../../os/errors.ts";
import { PluginError } from "../../plugin-error.ts";
import { startRequest } from "./http.ts";

const AUTHENTICATION_REQUIRED = 407;

/** An error of the proxy. It has its own system code, so that a plugin does not take it for a fault of the target. */
function proxyFailure(proxy: URL, what: string): AgentError {
  return new AgentError("generic", `The proxy ${proxy.origin} ${what}`, { systemCode: "ERR_PROXY_TUNNEL" });
}

function credentialsOf({ username, password }: URL): string[] {
  if (username === "" && password === "") return [];
  return ["proxy-authorization", basicAuthorization(percentDecode(username), percentDecode(password))];
}

async function requestTunnel(connect: () => Promise<Socket>, proxy: URL, target: string) {
  const fields = ["host", target, "connection", "close", ...credentialsOf(proxy)];
  const request = await startRequest(connect, { method: "CONNECT", path: target, fields });
  return await new Promise<{ readonly statusCode: number; readonly socket: Socket }>((resolve, reject) => {
    request.on("error", reject).end();
    request.once("connect", ({ statusCode = 0 }, socket, received) => {
      socket.unshift(received);
      resolve({ statusCode, socket });
    });
  });
}

/** Opens a tunnel to `target` (`host:port`), whose name the proxy resolves. `connect` leads to the proxy. */
export async function openTunnel(connect: () => Promise<Socket>, proxy: URL, target: string): Promise<Socket> {
  const { statusCode, socket } = await requestTunnel(connect, proxy, target).catch((error: unknown) => {
    if (error instanceof PluginError) throw error;
    const code = error instanceof AgentError ? error.systemCode : systemCode(error);
    throw proxyFailure(proxy, `cannot be reached: ${code || errorText(error)}.`);
  });

  if (statusCode >= 200 && statusCode <= 299) return socket;

  socket.destroy();
  const remedy =
    statusCode === AUTHENTICATION_REQUIRED
      ? "Check the user and the password in its URL."
      : "Check that it allows and reaches this host and port.";
  throw proxyFailure(proxy, `answered CONNECT ${target} with ${statusCode}. ${remedy}`);
}
