// The links of one simulated member's process to remote nodes.

import type { LinkEffect, LinkId, LinkInput, OwnerMessage } from "../services/remote/contract.ts";
import type { LinkEnd, Links, Station } from "./links.ts";

export class OwnerLinks {
  readonly #links: Links;
  readonly #station: Station;
  readonly #input: (input: LinkInput) => void;
  readonly #ends = new Map<LinkId, LinkEnd<OwnerMessage>>();

  constructor(links: Links, station: Station, input: (input: LinkInput) => void) {
    this.#links = links;
    this.#station = station;
    this.#input = input;
  }

  perform(effect: LinkEffect): void {
    const { link } = effect;
    switch (effect.type) {
      case "link-dial":
        this.#dial(link, effect.endpoint.node);
        return;
      case "link-send":
        this.#ends.get(link)?.send(effect.message);
        return;
      case "link-close":
        this.#ends.get(link)?.close();
        this.#ends.delete(link);
        return;
      case "link-attached":
        return;
    }
  }

  /** The process has ended. */
  closeAll(): void {
    for (const end of this.#ends.values()) end.close();
    this.#ends.clear();
  }

  #dial(link: LinkId, node: string): void {
    const end = this.#links.dial(this.#station, node, {
      opened: () => this.#input({ type: "link-opened", link }),
      message: (message) => this.#input({ type: "link-message", link, message }),
      closed: (reason) => {
        this.#ends.delete(link);
        this.#input({ type: "link-closed", link, reason });
      },
    });
    this.#ends.set(link, end);
  }
}
