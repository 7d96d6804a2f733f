// Finds the entries of fstab that mount the file system of a resource, although the cluster decides where it is
// mounted.
//
// Source: fstab(5), systemd.mount(5).

import { resolve } from "node:path";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { isUnmanagedBy } from "../../model/cib/resource-settings.ts";
import { traitValues } from "../../model/plugins/traits.ts";
import { mountPointsOf } from "../../model/records/preflight/suppliers.ts";
import { runnableOn } from "../../model/records/preflight/targets.ts";
import { definitionOn, primitivesById } from "../../model/records/preflight.ts";
import { unescapedField } from "../../os/files/mounts.ts";
import { fileCall } from "../../os/files/resource-files.ts";
import { deviceNumber } from "../../os/files/storage.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { MachineResult } from "../../protocol/peer/health-check.ts";

export const FSTAB = "/etc/fstab";

/** A quarter of the findings that a health check may have. */
const MAX_FINDINGS = 256;
const TAG = /^(PART)?(UUID|LABEL)=/;
/** The options with which systemd mounts an entry in spite of `noauto`. */
const TRIGGER = /^(x-systemd\.automount$|comment=systemd\.automount$|x-systemd\.(wanted|required)-by=)/;

interface Volume {
  readonly source: string;
  readonly directory: string;
}

interface Entry extends Volume {
  readonly line: number;
  readonly isAutomatic: boolean;
}

/** Resolves with the path of the disk that has a tag such as `LABEL=site`. Rejects if there is none. */
type FindDisk = (tag: string) => Promise<string>;

function volumeOf(source: string, directory: string): Volume {
  const unquoted = source.replace(/^([A-Z]+=)(["'])(.*)\2$/, "$1$3").replace(/(?<=[^:])\/+$/, "");
  return { source: unquoted, directory: resolve("/", directory) };
}

function entriesIn(table: string): Entry[] {
  return table.split("\n").flatMap((text, index) => {
    const [source, directory, , list = ""] = text.trim().split(/\s+/).map(unescapedField);
    if (source === undefined || directory === undefined || source.startsWith("#")) return [];

    const options = list.split(",");
    const isManual = options.findLast((option) => option === "auto" || option === "noauto") === "noauto";
    const isAutomatic = !isManual || options.some((option) => TRIGGER.test(option));
    return { ...volumeOf(source, directory), line: index + 1, isAutomatic };
  });
}

/**
 * The file systems of the managed resources that may run on this node, except those inside bundles. Only lasting bans
 * exclude the node, not that of a move.
 */
function clusterVolumes(cib: Element, node: string): (Volume & { readonly resource: string })[] {
  const moment = momentNow();
  return [...primitivesById(configurationAt(cib, moment)).values()]
    .filter(runnableOn(cib, node, moment, "lasting"))
    .filter(({ meta, parent }) => !isUnmanagedBy(meta, "is-managed") && parent?.config.name !== "bundle")
    .flatMap((resource) => {
      const definition = definitionOn(cib, resource, node, moment);
      const [directory] = mountPointsOf(definition);
      const [device] = traitValues(definition.traits, "diskParameter", definition.parameters);
      if (directory === undefined || device === undefined) return [];

      // The OCF agent takes the options of `mount`.
      const source = device.replace(/^-U\s*/, "UUID=").replace(/^-L\s*/, "LABEL=");
      return { ...volumeOf(source, directory), resource: resource.id };
    });
}

const namesDisk = ({ source }: Volume): boolean => TAG.test(source) || source.startsWith("/dev/");

/** MAJOR:MINOR by source, for the disks that this node has now. */
async function diskNumbers(volumes: readonly Volume[], findDisk: FindDisk): Promise<Map<string, string | undefined>> {
  const numberOf = async (source: string) =>
    await deviceNumber(await fileCall("realpath", TAG.test(source) ? await findDisk(source) : source));
  const sources = [...new Set(volumes.filter(namesDisk).map(({ source }) => source))];
  return new Map(
    await Promise.all(sources.map(async (source) => [source, await numberOf(source).catch(() => undefined)] as const)),
  );
}

/** `table`: the content of fstab, decoded as Latin-1. */
export async function fstabFindings(
  table: string,
  findDisk: FindDisk,
  cib: Element,
  node: string,
): Promise<MachineResult[]> {
  const volumes = clusterVolumes(cib, node);
  const entries = entriesIn(table).filter(({ isAutomatic }) => isAutomatic);
  if (volumes.length === 0 || entries.length === 0) return [];

  const numbers = await diskNumbers([...volumes, ...entries], findDisk);
  const diskOf = ({ source }: Volume): string => numbers.get(source) ?? source;
  const systemDisks = entries.filter(({ directory }) => directory === "/").map(diskOf);
  const isSame = (entry: Entry, volume: Volume): boolean => {
    const isSamePlace = entry.directory === volume.directory;
    // A share or a directory may also be mounted elsewhere, and the system's disk may have other subvolumes. For these,
    // the mount point must match too.
    if (!namesDisk(volume) || systemDisks.includes(diskOf(volume)))
      return isSamePlace && diskOf(entry) === diskOf(volume);

    // A replicated disk or a volume has its device only on the active node. Elsewhere, an equal mount point decides.
    const isAbsent = (one: Volume) => numbers.get(one.source) === undefined;
    return (
      diskOf(entry) === diskOf(volume) || (isSamePlace && namesDisk(entry) && (isAbsent(entry) || isAbsent(volume)))
    );
  };

  const findings = entries.flatMap((entry): MachineResult[] => {
    const volume = volumes.find((one) => isSame(entry, one));
    if (volume === undefined) return [];

    const text = `Line ${entry.line} of ${FSTAB} mounts ${entry.source}, so the file system of ${volume.resource} can be mounted outside the cluster's control, or on two nodes. Remove the line, and run "systemctl daemon-reload".`;
    return [{ code: "mounted-outside", topic: "cluster", text, command: `vi +${entry.line} ${FSTAB}` }];
  });
  return findings.slice(0, MAX_FINDINGS);
}
