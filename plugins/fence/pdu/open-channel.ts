// Versions 1 and 2c of SNMP: who knows the community may ask. Everybody on the way can read it, and nothing proves an answer.
// Source: RFC 1157, 4; RFC 1901, 3.

import type { UdpClient } from "systole/sdk";
import { type Access, silence } from "./access.ts";
import { item, numberItem, readFirst, readItems, readNumber, Tag, textItem } from "./ber.ts";
import { type Answer, Kind, newNumber, type Question, readAnswer, requestBytes } from "./request.ts";

/** Brings a question to the device, and its answer back. */
export interface Channel {
  /** Rejects when no answer comes. */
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
