// Anonymises a report: replaces cluster, node and host names and IP addresses, consistently across its files.

import { isIP } from "node:net";
import type { ArchivedFile } from "./files.ts";

/** Candidates only: timestamps look like IPv6 addresses, so `isIP` decides. */
const ADDRESS = /(?<![\d.])(?:\d{1,3}\.){3}\d{1,3}(?!\.?\d)|(?<![\w:.])[\da-f]*(?::[\da-f]*){2,7}(?![\w:])/gi;

export function anonymize(
  files: readonly ArchivedFile[],
  names: { readonly cluster: string; readonly nodes: readonly string[]; readonly hosts: readonly string[] },
): ArchivedFile[] {
  const replacements = new Map<string, string>([[names.cluster, "cluster"]]);
  for (const [at, name] of names.hosts.entries()) replacements.set(name, `host${at + 1}`);
  for (const [at, name] of names.nodes.entries()) replacements.set(name, `node${at + 1}`);
  const known = [...replacements.keys()].sort((first, second) => second.length - first.length).map(escaped);
  const named = new RegExp(`(?<![A-Za-z0-9])(?:${known.join("|")})(?![A-Za-z0-9])`, "g");

  const addresses = new Map<string, string>();
  const addressed = (address: string): string => {
    if (isIP(address) === 0) return address;
    const replacement = addresses.get(address) ?? `address${addresses.size + 1}`;
    addresses.set(address, replacement);
    return replacement;
  };

  const clean = (text: string): string =>
    text.replace(named, (name) => replacements.get(name) ?? name).replace(ADDRESS, addressed);
  // Only attribute values, because a node may be named like an XML element or attribute.
  const cleanXml = (text: string): string => withoutDigests(text.replace(/"[^"]*"/g, clean));

  return files.map(({ path, text }) => ({
    path: clean(path),
    text: path.endsWith(".xml") ? cleanXml(text) : clean(text),
  }));
}

function escaped(name: string): string {
  return name.replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
}

/**
 * Removes or masks the parameter digests of operations, which would not match the anonymised parameters. The scheduler
 * then does not compare them.
 */
function withoutDigests(text: string): string {
  return text
    .replace(/ op-(?:secure|restart)-digest="[^"]*"/g, "")
    .replace(/ op-digest="[^"]*"/g, ' op-digest="******"');
}
