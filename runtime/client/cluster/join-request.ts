// Sends a join request to a cluster node, over TLS with the token as the pre-shared key.

import { connect } from "node:tls";
import { Compile } from "typebox/schema";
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
  const { address, port } = token;
  const text = await exchange(token, `${JSON.stringify(request)}\n`).catch((error: unknown) => {
    throw new SystoleError("no-answer", formatFailure(error, `${address} port ${port}`));
  });
  const parsedResponse: unknown = text === "" ? undefined : JSON.parse(text);
  if (!responseValidator.Check(parsedResponse)) {
    const how = "Install the release of the other nodes on this machine, and try again.";
    throw new SystoleError("reply-invalid", `The response of ${address} cannot be parsed. ${how}`);
  }
  if ("refused" in parsedResponse) throw new SystoleError("members-refused", parsedResponse.refused);
  return parsedResponse;
}

/** A wrong secret fails in the TLS handshake. */
function formatFailure(error: unknown, where: string): string {
  const code = systemCode(error);
  if (code.startsWith("ERR_SSL"))
    return `The node at ${where} does not know this token. Copy the whole token, or create a new one there: systole cluster invite`;
  if (code === "ECONNREFUSED")
    return `No node accepts joins at ${where}: the token has expired, or a newer invitation or a new key has revoked it. Create a new one: systole cluster invite`;
  return `The node at ${where} cannot be reached over TCP (${errorText(error)}). Check the network and the firewall.`;
}

function exchange({ address, port, secret }: Token, request: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let response = "";
    const socket = connect({
      ...JOIN_TLS,
      host: address,
      port,
      timeout: TIMEOUT_MS,
      // The pre-shared key authenticates both sides; there are no certificates.
      checkServerIdentity: () => undefined,
      pskCallback: () => ({ psk: secret, identity: JOIN_IDENTITY }),
    });
    socket.setEncoding("utf8");
    socket.once("secureConnect", () => socket.write(request));
    socket.on("data", (part: string) => {
      response += part;
      if (response.length > MAX_JOIN_CHARACTERS) socket.destroy(new Error("the response is too long"));
    });
    socket.once("timeout", () => socket.destroy(new Error("no answer in time")));
    socket.once("error", reject);
    socket.once("end", () => resolve(response));
    socket.once("close", () => resolve(response));
  });
}
