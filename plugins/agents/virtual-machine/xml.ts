// Reads and amends a domain's XML, and keeps its layout. Source: libvirt, "Domain XML format".

/** The parts that may contain anything. */
const OPAQUE = "<!--.*?-->|<metadata>.*?</metadata>";
const ENTITIES = Object.entries({ "&": "&amp;", "<": "&lt;", ">": "&gt;", "'": "&apos;", '"': "&quot;" });

/** Matches an opaque part, or an element of that name as group 1. The element must not nest. */
function pattern(tag: string): RegExp {
  return new RegExp(`${OPAQUE}|(<${tag}(?=[\\s/>])[^>]*?(?:/>|>.*?</${tag}\\s*>))`, "gs");
}

export function elements(xml: string, tag: string): string[] {
  return [...xml.matchAll(pattern(tag))].flatMap(([, element]) => element ?? []);
}

export function hasElement(xml: string, tag: string): boolean {
  return elements(xml, tag).length > 0;
}

export function replaceElements(xml: string, tag: string, replace: (element: string) => string): string {
  return xml.replace(pattern(tag), (match, element?: string) => (element === undefined ? match : replace(element)));
}

function decode(text: string | undefined): string | undefined {
  return ENTITIES.reduceRight((result, [character, entity]) => result?.replaceAll(entity, character), text);
}

/** An attribute of the first element with this tag. `name` may have alternatives: `file|dev`. */
export function attribute(xml: string, tag: string, name: string): string | undefined {
  return decode(new RegExp(`^[^>]*?\\s(?:${name})\\s*=\\s*(["'])(.*?)\\1`).exec(elements(xml, tag)[0] ?? "")?.[2]);
}

export function textOf(xml: string, tag: string): string | undefined {
  return decode(/>([^<]*)/.exec(elements(xml, tag)[0] ?? "")?.[1]?.trim() || undefined);
}

/**
 * Sets `persistent_state` on an emulated TPM. Without it, libvirt deletes the TPM with a transient domain, such as the
 * target of a failed migration.
 */
export function withLastingTpm(xml: string): string {
  return replaceElements(xml, "backend", (backend) =>
    attribute(backend, "backend", "type") === "emulator"
      ? backend.replace(/\spersistent_state=(["']).*?\1/, "").replace(/(?=\/?>)/, " persistent_state='yes'")
      : backend,
  );
}
