// Asks a node of the cluster to take this machine in.

import { connect } from "node:tls";
import { Compile } from "typebox/schema";
import { EXIT, errorText, systemCode } from "../../../os/errors.ts";
import {
  JOIN_IDENTITY,
  JOIN_TLS,
  type JoinAnswer,
  type JoinWish,
  joinAnswerSchema,
  MAX_JOIN_CHARACTERS,
  type Token,
} from "../../../protocol/joining.ts";
import { CliFailure } from "../../failure.ts";

/** All nodes change their files meanwhile. */
const TIMEOUT_MS = 90_000;

const isAnswer = Compile(joinAnswerSchema);

/**
 * What the files of this machine need.
 * @throws CliFailure when the node cannot be reached, does not know the token, or refuses.
 */
export async function askToJoin(token: Token, wish: JoinWish): Promise<Exclude<JoinAnswer, { refused: string }>> {
  const { address, port } = token;
  const text = await exchange(token, `${JSON.stringify(wish)}\n`).catch((error: unknown) => {
    throw new CliFailure("no-answer", EXIT.unavailable, whyNot(error, `${address} port ${port}`));
  });
  const answer: unknown = text === "" ? undefined : JSON.parse(text);
  if (!isAnswer.Check(answer)) {
    const how = "Install the release of the other nodes on this machine, and try again.";
    throw new CliFailure("reply-invalid", EXIT.unavailable, `The answer of ${address} cannot be understood. ${how}`);
  }
  if ("refused" in answer) throw new CliFailure("members-refused", EXIT.failed, answer.refused);
  return answer;
}

/** Whoever does not know the secret gets no further than the handshake. */
function whyNot(error: unknown, where: string): string {
  const code = systemCode(error);
  if (code.startsWith("ERR_SSL"))
    return `The node at ${where} does not know this token. Copy the whole word, or make a new one there: systole cluster invite`;
  if (code === "ECONNREFUSED")
    return `Nobody waits for new machines at ${where}: the token has expired, or a newer invitation or a new key has ended it. Make a new one: systole cluster invite`;
  return `The node at ${where} cannot be reached over TCP (${errorText(error)}). Check the network and the firewall.`;
}

function exchange({ address, port, secret }: Token, question: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let answer = "";
    const socket = connect({
      ...JOIN_TLS,
      host: address,
      port,
      timeout: TIMEOUT_MS,
      // The secret is the proof; there are no certificates.
      checkServerIdentity: () => undefined,
      pskCallback: () => ({ psk: secret, identity: JOIN_IDENTITY }),
    });
    socket.setEncoding("utf8");
    socket.once("secureConnect", () => socket.write(question));
    socket.on("data", (part: string) => {
      answer += part;
      if (answer.length > MAX_JOIN_CHARACTERS) socket.destroy(new Error("the answer does not end"));
    });
    socket.once("timeout", () => socket.destroy(new Error("no answer in time")));
    socket.once("error", reject);
    socket.once("end", () => resolve(answer));
    socket.once("close", () => resolve(answer));
  });
}
