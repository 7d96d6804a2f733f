// Lists the files and devices that hold a guest's state.

import type { ResourcePaths } from "systole/sdk";
import { dataDisks, disksOf } from "./disks.ts";
import { uuidOf } from "./domain.ts";
import { backingChain } from "./images.ts";
import { query, readDefinition, withShare } from "./libvirt.ts";
import type { Ctx } from "./manifest.ts";
import { tpmPath } from "./tpm.ts";
import { attribute, elements, hasElement, textOf } from "./xml.ts";

function nvramOf(xml: string, name: string): string | undefined {
  const [nvram = ""] = elements(xml, "nvram");
  if (hasElement(nvram, "source")) return attribute(nvram, "source", "file|dev");

  const isUefi = attribute(xml, "os", "firmware") === "efi" || attribute(xml, "loader", "type") === "pflash";
  const hasDefault = isUefi && attribute(xml, "loader", "stateless") !== "yes";
  return textOf(nvram, "nvram") ?? (hasDefault ? `/var/lib/libvirt/qemu/nvram/${name}_VARS.fd` : undefined);
}

export async function paths(unlimited: Ctx): Promise<ResourcePaths> {
  const ctx = withShare(unlimited, 0.8);
  const { name, definition } = ctx.params;
  let incomplete: string | undefined;
  const skip = (error: Error): undefined => {
    incomplete ??= error.message;
  };

  const live = (await query(withShare(ctx, 0.5), ["dumpxml", name]).catch(skip)) ?? "";
  const xml = attribute(live, "domain", "id") ? live : ((await readDefinition(ctx).catch(skip)) ?? "");
  const found = [nvramOf(xml, name)];

  for (const element of dataDisks(xml)) {
    const [disk] = (await disksOf(ctx, element).catch(skip)) ?? [];
    // libvirt reads the images only if the XML has no chain.
    const chain = disk && !element.includes("<backingStore") ? await backingChain(ctx, disk).catch(skip) : [];
    const listed = elements(element, "source").map((source) => attribute(source, "source", "file|dev"));
    found.push(disk?.source, ...listed, ...(chain ?? []));
  }

  if (hasElement(xml, "tpm")) found.push(tpmPath(xml, await uuidOf(ctx, xml).catch(skip)));

  for (const share of elements(xml, "filesystem"))
    if (!hasElement(share, "readonly")) found.push(attribute(share, "source", "dir|file|dev"));

  const data = [...new Set(found.flatMap((path) => (path?.startsWith("/") ? path : [])))];
  return { configuration: [definition], data, ...(incomplete && { incomplete }) };
}
