// The crash notice: a datagram by which the unit of a crashed node tells the peers that the machine lives, and that the
// process is about to restart. They then wait for it (services/controller/fencing/rejoin-grace.ts).
//
// The notice must arrive within the detection timeout, in which Node.js may not even start. So the running node
// encrypts it in advance, into a file with a line "ADDRESS/PORT TEXT" for each address of each peer. A shell in
// ExecStopPost of systole.service sends these lines. The text is Base64, because a shell cannot hold arbitrary bytes.
//
// The notice names its incarnation, like every datagram, and nobody sees it before that incarnation has ended.

import { rmSync } from "node:fs";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { errorText } from "../../os/errors.ts";
import type { CrashNotice } from "../../services/messages.ts";
import type { DatagramCipher } from "./encryption.ts";
import type { NetworkNode } from "./worker-protocol.ts";

const CONTENT = Buffer.from("crashed");

export class CrashNoticeFile {
  readonly #cipher: DatagramCipher;
  readonly #warn: (text: string) => void;
  #path: string | undefined;

  constructor(cipher: DatagramCipher, warn: (text: string) => void) {
    this.#cipher = cipher;
    this.#warn = warn;
  }

  /** Keeps the notice in this file from now on. Without a path, deletes the file. */
  keepAt(path: string | undefined, peers: readonly NetworkNode[]): void {
    if (this.#path !== undefined) rmSync(this.#path, { force: true });
    this.#path = path;
    this.renew(peers);
  }

  /** Call after a change of the cluster key or of the peers. */
  renew(peers: readonly NetworkNode[]): void {
    if (this.#path === undefined) return;

    const lines = peers.flatMap(({ number, addresses, others = [] }) => {
      const text = Buffer.from(this.#cipher.encrypt(number, CONTENT)).toString("base64");
      return [addresses, ...others].flat().map((address) => `${shellAddress(address)} ${text}\n`);
    });
    try {
      writeFileAtomic(this.#path, lines.join(""), { mode: 0o600 });
    } catch (error) {
      this.#warn(`${this.#path} cannot be written (${errorText(error)}), so this node is fenced if it crashes.`);
      this.#path = undefined;
    }
  }
}

/** `[::1]:7001` as it follows /dev/udp/ in Bash: `::1/7001`. */
function shellAddress(address: string): string {
  return address.replace(/^\[?(.*?)\]?:(\d+)$/, "$1/$2");
}

/** Undefined unless the datagram is an authentic crash notice. It may be a replay. */
export function readCrashNotice(cipher: DatagramCipher, datagram: Uint8Array): CrashNotice | undefined {
  const sender = cipher.authenticate(Buffer.from(Buffer.from(datagram).toString("latin1"), "base64"));
  if (sender === undefined || !CONTENT.equals(sender.bytes)) return undefined;
  return { type: "crash-notice", node: sender.from, incarnation: sender.incarnation };
}
