// Sends a join request to a cluster node, over TLS with the token as the pre-shared key.

import { connect } from "node:tls";
import { Compile } from "typebox/schema";
import { tryParseJson } from "../../model/values/text.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";
import {
  JOIN_IDENTITY,
  JOIN_TLS,
  type JoinRequest,
  type JoinResponse,
  joinResponseSchema,
  MAX_JOIN_CHARACTERS,
  type Token,
} from "../../protocol/joining.ts";

/** All nodes rewrite their configuration files before the response is sent. */
const TIMEOUT_MS = 90_000;

const responseValidator = Compile(joinResponseSchema);

/**
 * Returns the cluster's name, key and configuration.
 * @throws SystoleError when the node cannot be reached, does not know the token, or refuses.
 */
export async function requestJoin(
  token: Token,
  request: JoinRequest,
): Promise<Exclude<JoinResponse, { refused: string }>> {
  const call = { identity: JOIN_IDENTITY, request, invite: "systole cluster invite" };
  const response = await callInviter(token, call, responseValidator);
  if ("refused" in response) throw new SystoleError("members-refused", response.refused);
  return response;
}

interface JoinCall {
  readonly identity: string;
  readonly request: object;
  /** The command that creates another token. */
  readonly invite: string;
}

/** @throws SystoleError `no-answer`, `reply-invalid` */
export async function callInviter<Response>(
  token: Token,
  { identity, request, invite }: JoinCall,
  validator: { Check(value: unknown): value is Response },
): Promise<Response> {
  const { address, port } = token;
  const text = await exchange(token, identity, `${JSON.stringify(request)}\n`).catch((error: unknown) => {
    throw new SystoleError("no-answer", formatFailure(error, `${address} port ${port}`, invite));
  });

  const response = tryParseJson(text);
  if (validator.Check(response)) return response;
  const how = "Install the release of the other nodes on this machine, and try again.";
  throw new SystoleError("reply-invalid", `The response of ${address} cannot be parsed. ${how}`);
}

/** Explains a failed request. A TLS error means an unknown token, because the token's secret is the pre-shared key. */
function formatFailure(error: unknown, where: string, invite: string): string {
  const code = systemCode(error);
  if (code.startsWith("ERR_SSL"))
    return `The node at ${where} does not know this token. Copy the whole token, or create a new one there: ${invite}`;
  if (code === "ECONNREFUSED")
    return `No node accepts joins at ${where}: the token has expired, or a newer invitation or a new key has revoked it. Create a new one: ${invite}`;
  return `The node at ${where} cannot be reached over TCP (${errorText(error)}). Check the network and the firewall.`;
}

function exchange({ address, port, secret }: Token, identity: string, request: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let response = "";
    const socket = connect({
      ...JOIN_TLS,
      host: address,
      port,
      timeout: TIMEOUT_MS,
      // The pre-shared key authenticates both sides; there are no certificates.
      checkServerIdentity: () => undefined,
      pskCallback: () => ({ psk: secret, identity }),
    });
    socket.setEncoding("utf8");
    socket.once("secureConnect", () => socket.write(request));
    socket.on("data", (part: string) => {
      response += part;
      if (response.length > MAX_JOIN_CHARACTERS) socket.destroy(new Error("the response is too long"));
    });
    socket.once("timeout", () => socket.destroy(new Error("the request timed out")));
    socket.once("error", reject);
    socket.once("end", () => resolve(response));
    socket.once("close", () => resolve(response));
  });
}
