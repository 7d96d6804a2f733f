// With --codec, all traffic between nodes goes through the product's codecs and validation. That is several times
// slower, and proves that the schemas accept what nodes really send.

import type { Datagram } from "../../runtime/kernel/membership/datagram.ts";
import { createDatagramCodec } from "../../runtime/protocol/codec-datagram.ts";
import { createMessageCodec, isRpcMessage } from "../../runtime/protocol/codec-message.ts";
import type { Message } from "../../runtime/services/messages.ts";
import type { MessageCodec } from "../../runtime/sim/codec.ts";

/** Both codecs. Throws where production would drop and count, because simulated nodes never send invalid data. */
export class Wire implements MessageCodec {
  /** Bytes in one message fragment, as over Ethernet. */
  readonly fragmentBytes = 1_200;
  readonly #datagrams = createDatagramCodec();
  readonly #messages = createMessageCodec();

  /** Encodes and decodes a datagram. */
  datagram(datagram: Datagram): Datagram {
    const decoded = this.#datagrams.decode(this.#datagrams.encode(datagram));
    if ("rejection" in decoded) throw new Error(`the codec refuses a ${datagram.type}: ${decoded.rejection.text}`);
    const { value } = decoded;
    if (value.type === "configured" || value.type === "removed") throw new Error("the pulse sends no such datagram");
    return value;
  }

  wrap(message: Message): Uint8Array {
    return this.#messages.encode(message);
  }

  unwrap(bytes: Uint8Array): Message {
    const decoded = this.#messages.decode(bytes);
    if ("rejection" in decoded) throw new Error(`the codec refuses a message: ${decoded.rejection.text}`);
    if (isRpcMessage(decoded.value)) throw new Error("there are no plugin hosts in a simulation");
    return decoded.value;
  }
}
