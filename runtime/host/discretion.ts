// A node without its secrets: its configuration, and texts about it. For people who may only look, and for reports.

import { childNamed, type Element, element } from "../kernel/cib/element.ts";
import { type Blotter, createBlotter, withoutMarked } from "../model/secrets.ts";
import { redact } from "./plugins/catalogue/redact.ts";
import type { PluginHost } from "./plugins/types.ts";

/** A shorter word stands in texts that have no secret. */
const SHORTEST_SECRET = 4;

/** Who knows which parameters are secrets. */
export type SecretSource = Pick<PluginHost, "secretNames">;

/** Takes secrets out. */
export class Discretion {
  readonly #source: SecretSource;
  /** By configuration: those who look on ask again and again, and only the status differs. */
  readonly #blotters = new WeakMap<Element, Promise<Blotter>>();

  constructor(source: SecretSource) {
    this.#source = source;
  }

  /** The document without its secrets. */
  async shown(cib: Element): Promise<Element> {
    return (await this.#blotterOf(cib)).shown(cib);
  }

  /** What takes the secrets of this document out of a text. */
  async cleaner(cib: Element): Promise<(text: string) => string> {
    const long = (await this.#blotterOf(cib)).secrets.filter(({ length }) => length >= SHORTEST_SECRET);
    return (text) => redact(withoutMarked(text), long);
  }

  #blotterOf(cib: Element): Promise<Blotter> {
    const configuration = childNamed(cib, "configuration") ?? element("configuration");
    const blotter =
      this.#blotters.get(configuration) ??
      this.#source.secretNames(configuration).then((names) => createBlotter(configuration, names));
    this.#blotters.set(configuration, blotter);
    return blotter;
  }
}
