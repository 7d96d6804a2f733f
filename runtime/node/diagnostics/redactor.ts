// Redacts the CIB and texts for read-only users and for reports. The CIB and its history keep the real values.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { type CibRedactor, createCibRedactor, isDistinctive, withoutOutput } from "../../model/secrets.ts";
import { redact } from "../../plugin-host/cib-support.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import type { KnownSecrets } from "./known-secrets.ts";

export type SecretSource = Pick<PluginHost, "secretNames">;

interface Redaction {
  readonly cibRedactor: CibRedactor;
  readonly redactText: (text: string) => string;
}

/** What a reader sees beyond a read-only user. */
export interface Clearance {
  /** The output of services that failures quote. */
  readonly seesOutput?: boolean;
  /** The parameters that hold a command line or an environment. */
  readonly seesCommandLines?: boolean;
}

/**
 * Hides the known secrets, the quoted output of services, command lines, and every parameter of an agent that cannot be
 * asked which of its parameters are secret.
 */
export class Redactor {
  readonly #source: SecretSource;
  readonly #known: KnownSecrets;
  /** Cached by configuration: clients poll, and only the status differs. */
  readonly #redactions = new WeakMap<Element, Promise<Redaction>>();
  readonly #variants = new Map<string, Redactor>();
  readonly #clearance: Clearance;

  constructor(source: SecretSource, known: KnownSecrets, clearance: Clearance = {}) {
    this.#clearance = clearance;
    this.#source = source;
    this.#known = known;
    known.useSecretNames((configuration) => source.secretNames(configuration));
  }

  /** The redactor for a reader with this clearance. */
  for({ seesOutput = false, seesCommandLines = false }: Clearance): Redactor {
    if (!seesOutput && !seesCommandLines) return this;

    const key = `${seesOutput} ${seesCommandLines}`;
    const variant =
      this.#variants.get(key) ?? new Redactor(this.#source, this.#known, { seesOutput, seesCommandLines });
    this.#variants.set(key, variant);
    return variant;
  }

  async redactCib(cib: Element): Promise<Element> {
    return (await this.#redactionOf(cib)).cibRedactor.shown(cib);
  }

  /** Returns a function that removes this document's current and former secrets from a text. */
  async textRedactor(cib: Element): Promise<(text: string) => string> {
    return (await this.#redactionOf(cib)).redactText;
  }

  /** Like `textRedactor`, for texts about the past, which may name resources that no longer exist. */
  async historyRedactor(cib: Element): Promise<(text: string) => string> {
    await this.#known.learnPast();
    return await this.textRedactor(cib);
  }

  #redactionOf(cib: Element): Promise<Redaction> {
    const configuration = childNamed(cib, "configuration") ?? element("configuration");
    const known = this.#redactions.get(configuration);
    if (known !== undefined) return known;
    const redaction = this.#source.secretNames(configuration).then((names): Redaction => {
      const redactText = (text: string): string =>
        this.#known.redact(redact(this.#clearance.seesOutput ? text : withoutOutput(text), secrets));
      const cibRedactor = createCibRedactor(configuration, names, {
        cleanText: redactText,
        hidesCommandLines: !this.#clearance.seesCommandLines,
      });
      const secrets = cibRedactor.secrets.filter(isDistinctive);
      return { cibRedactor, redactText };
    });
    this.#redactions.set(configuration, redaction);
    redaction.catch(() => this.#redactions.delete(configuration));
    return redaction;
  }
}
