// Finds the state of a guest's emulated TPM on this node.

import type { Ctx } from "./manifest.ts";
import { attribute, elements } from "./xml.ts";

export function tpmPath(xml: string, uuid: string | undefined): string | undefined {
  const tpm = elements(xml, "tpm").find((element) => attribute(element, "backend", "type") === "emulator");
  return tpm && (attribute(tpm, "source", "path") ?? `/var/lib/libvirt/swtpm${uuid ? `/${uuid.toLowerCase()}` : ""}`);
}

/** When the TPM's state was last written. 0 if it has no state here, and undefined for a guest without a TPM. */
export async function tpmWrittenAtMs({ run }: Ctx, xml: string, uuid: string | undefined): Promise<number | undefined> {
  const path = tpmPath(xml, uuid);
  if (path === undefined) return undefined;

  const { stdout } = await run("find", ["-H", path, "-name", "*.permall", "-printf", "%T@,"], { allowFailure: true });
  return Math.floor(Math.max(...stdout.split(",").map(Number)) * 1_000);
}
