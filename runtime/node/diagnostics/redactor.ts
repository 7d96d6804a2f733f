// Redacts the CIB and texts for read-only users and for reports. The CIB and its history keep the real values.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { type Blotter, createBlotter, isDistinctive } from "../../model/secrets.ts";
import { redact } from "../../plugin-host/catalogue/redact.ts";
import type { PluginHost } from "../../plugin-host/types.ts";
import type { KnownSecrets } from "./known-secrets.ts";

/** Who knows which parameters are secrets. */
export type SecretSource = Pick<PluginHost, "secretNames">;

/** How one configuration, and the texts about it, are redacted. */
interface Redaction {
  readonly blotter: Blotter;
  readonly clean: (text: string) => string;
}

/** Takes secrets out. Beyond the known ones, it hides every parameter of an agent that cannot be asked. */
export class Redactor {
  readonly #source: SecretSource;
  readonly #known: KnownSecrets;
  /** By configuration: those who look on ask again and again, and only the status differs. */
  readonly #redactions = new WeakMap<Element, Promise<Redaction>>();

  constructor(source: SecretSource, known: KnownSecrets) {
    this.#source = source;
    this.#known = known;
    known.ask((configuration) => source.secretNames(configuration));
  }

  /** The document without its secrets. */
  async shown(cib: Element): Promise<Element> {
    return (await this.#redactionOf(cib)).blotter.shown(cib);
  }

  /** What takes the secrets of this document, and former ones, out of a text. */
  async cleaner(cib: Element): Promise<(text: string) => string> {
    return (await this.#redactionOf(cib)).clean;
  }

  /** The same for texts about the past, which may name resources that no longer exist. */
  async pastCleaner(cib: Element): Promise<(text: string) => string> {
    await this.#known.learnPast();
    return await this.cleaner(cib);
  }

  #redactionOf(cib: Element): Promise<Redaction> {
    const configuration = childNamed(cib, "configuration") ?? element("configuration");
    const known = this.#redactions.get(configuration);
    if (known !== undefined) return known;
    const made = this.#source.secretNames(configuration).then((names): Redaction => {
      const clean = (text: string): string => this.#known.redact(redact(text, secrets));
      const blotter = createBlotter(configuration, names, clean);
      const secrets = blotter.secrets.filter(isDistinctive);
      return { blotter, clean };
    });
    this.#redactions.set(configuration, made);
    made.catch(() => this.#redactions.delete(configuration));
    return made;
  }
}
