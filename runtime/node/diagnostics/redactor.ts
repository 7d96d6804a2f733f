// Redacts the CIB and texts for read-only users and for reports. The CIB and its history keep the real values.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { type Blotter, createBlotter, isDistinctive } from "../../model/secrets.ts";
import { redact } from "../../plugin-host/catalogue/redact.ts";
import type { PluginHost } from "../../plugin-host/types.ts";
import type { KnownSecrets } from "./known-secrets.ts";

export type SecretSource = Pick<PluginHost, "secretNames">;

interface Redaction {
  readonly blotter: Blotter;
  readonly clean: (text: string) => string;
}

/** Besides the known secrets, it hides every parameter of an agent that cannot be queried. */
export class Redactor {
  readonly #source: SecretSource;
  readonly #known: KnownSecrets;
  /** Cached by configuration: clients poll, and only the status differs. */
  readonly #redactions = new WeakMap<Element, Promise<Redaction>>();

  constructor(source: SecretSource, known: KnownSecrets) {
    this.#source = source;
    this.#known = known;
    known.ask((configuration) => source.secretNames(configuration));
  }

  async shown(cib: Element): Promise<Element> {
    return (await this.#redactionOf(cib)).blotter.shown(cib);
  }

  /** Returns a function that removes this document's current and former secrets from a text. */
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
