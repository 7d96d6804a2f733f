// SNMP versions 1 and 2c. The community is sent in plaintext, and responses are not authenticated.
// Source: RFC 1157, 4; RFC 1901, 3.

import type { UdpClient } from "systole/sdk";
import { type Access, timeoutError } from "./access.ts";
import { item, numberItem, readFirst, readItems, readNumber, Tag, textItem } from "./ber.ts";
import { Kind, newRequestId, readResponse, requestBytes, type SnmpRequest, type SnmpResponse } from "./request.ts";

export interface Channel {
  /** Rejects if there is no response. */
  request(query: SnmpRequest): Promise<SnmpResponse>;
}

const VERSIONS = { "1": 0, "2c": 1 } as const;

export function communityChannel(peer: UdpClient, access: Access, version: "1" | "2c", community: string): Channel {
  const head = [numberItem(VERSIONS[version]), textItem(community)];
  const read = (bytes: Uint8Array, number: number): SnmpResponse | undefined => {
    const [sent, , request] = readItems(readFirst(bytes)?.content ?? bytes) ?? [];
    const response = request && readResponse(request);
    const isOurs =
      readNumber(sent) === VERSIONS[version] && response?.kind === Kind.Answer && response.number === number;
    return isOurs ? response : undefined;
  };
  return {
    async request(query) {
      const number = newRequestId();
      const message = item(Tag.Sequence, ...head, requestBytes(query, number));
      const { timeoutMs } = access;
      const response = await peer.request({ encode: () => message, decode: (bytes) => read(bytes, number), timeoutMs });
      if (response === undefined) throw timeoutError(access);
      return response;
    },
  };
}
