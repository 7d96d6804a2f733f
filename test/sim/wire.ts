// With --codec everything between nodes goes through the product's own codecs, bytes and validation: several times as slow, and
// the proof that what nodes really say to one another is what their schemas let in.

import type { Datagram } from "../../runtime/kernel/membership/datagram.ts";
import { FEATURE_LEVEL } from "../../runtime/kernel/release.ts";
import { createDatagramCodec } from "../../runtime/protocol/codec-datagram.ts";
import { createMessageCodec, isRpcMessage } from "../../runtime/protocol/codec-message.ts";
import type { Message } from "../../runtime/services/messages.ts";
import type { MessageCodec } from "../../runtime/sim/codec.ts";

/** Both codecs. Throws where production would drop and count: in a simulation nobody sends rubbish. */
export class Wire implements MessageCodec {
  /** Bytes in one piece of a message, as over Ethernet. */
  readonly fragmentBytes = 1_200;
  readonly #datagrams = createDatagramCodec();
  readonly #messages = createMessageCodec();

  /** What comes out of the other end. */
  datagram(datagram: Datagram): Datagram {
    const decoded = this.#datagrams.decode(this.#datagrams.encode(datagram));
    if ("rejection" in decoded) throw new Error(`the codec refuses a ${datagram.type}: ${decoded.rejection.text}`);
    const { value } = decoded;
    if (value.type === "configured" || value.type === "removed") throw new Error("the pulse sends no such datagram");
    return value;
  }

  wrap(message: Message): Uint8Array {
    return this.#messages.encode(message, FEATURE_LEVEL);
  }

  unwrap(bytes: Uint8Array): Message {
    const decoded = this.#messages.decode(bytes);
    if ("rejection" in decoded) throw new Error(`the codec refuses a message: ${decoded.rejection.text}`);
    if (isRpcMessage(decoded.value)) throw new Error("there are no plugin hosts in a simulation");
    return decoded.value;
  }
}
