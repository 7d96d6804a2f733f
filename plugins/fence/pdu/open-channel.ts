// SNMP versions 1 and 2c. The community is sent in plaintext, and responses are not authenticated.
// Source: RFC 1157, 4; RFC 1901, 3.

import type { UdpClient } from "systole/sdk";
import { type Access, silence } from "./access.ts";
import { item, numberItem, readFirst, readItems, readNumber, Tag, textItem } from "./ber.ts";
import { type Answer, Kind, newNumber, type Question, readAnswer, requestBytes } from "./request.ts";

export interface Channel {
  /** Rejects if there is no response. */
  ask(question: Question): Promise<Answer>;
}

const VERSIONS = { "1": 0, "2c": 1 } as const;

export function openChannel(peer: UdpClient, access: Access, version: "1" | "2c", community: string): Channel {
  const head = [numberItem(VERSIONS[version]), textItem(community)];
  const read = (bytes: Uint8Array, number: number): Answer | undefined => {
    const [sent, , request] = readItems(readFirst(bytes)?.content ?? bytes) ?? [];
    const answer = request && readAnswer(request);
    const isOurs = readNumber(sent) === VERSIONS[version] && answer?.kind === Kind.Answer && answer.number === number;
    return isOurs ? answer : undefined;
  };
  return {
    async ask(question) {
      const number = newNumber();
      const message = item(Tag.Sequence, ...head, requestBytes(question, number));
      const { timeoutMs } = access;
      const answer = await peer.request({ encode: () => message, decode: (bytes) => read(bytes, number), timeoutMs });
      if (answer === undefined) throw silence(access);
      return answer;
    },
  };
}
